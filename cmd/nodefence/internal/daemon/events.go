package daemon

import (
	"context"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/record"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// eventsPerSecond is how many Events are written. They have a limit of their own: in an outage
	// there are more of them than of all else, and nothing may wait for them.
	eventsPerSecond = 50
	// eventRecorders is how many are under way. One recorder of client-go waits for each answer, and drops what is more than
	// 1,000 behind: where answers take 250 ms, as in an outage, it writes four a second.
	eventRecorders = 4
	// eventCacheSize is how many are known again when they repeat: client-go's default, for all recorders together.
	eventCacheSize = 4096
)

// newEventClient gives the client that writes Events.
func newEventClient(c *cli.Cluster) (typedcorev1.EventInterface, error) {
	cfg := rest.CopyConfig(c.Config)
	cfg.RateLimiter = kube.NewRateLimiter(eventsPerSecond, 4*eventsPerSecond)
	client, err := typedcorev1.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return client.Events(""), nil
}

// recorders write Events side by side, and those of one object in their order.
type recorders [eventRecorders]record.EventRecorder

// newRecorders makes some that write until ctx ends.
func newRecorders(ctx context.Context, to typedcorev1.EventInterface) (all recorders) {
	for i := range all {
		b := record.NewBroadcaster(record.WithContext(ctx), record.WithCorrelatorOptions(record.CorrelatorOptions{LRUCacheSize: eventCacheSize / eventRecorders, SpamKeyFunc: spamKeys()}))
		b.StartRecordingToSink(&typedcorev1.EventSinkImpl{Interface: to})
		all[i] = b.NewRecorder(scheme.Scheme, corev1.EventSource{Component: "nodefence"})
	}
	return all
}

// spamKeys returns the keys by which client-go's spam filter counts Events. By default, all Events about one object share
// an allowance of 25, so a flapping BMC would crowd out the Event that the node was tainted. Only changes of the verdict
// and of holds can flap, and they get an allowance per object and reason. Every other Event gets one of its own.
func spamKeys() record.EventSpamKeyFunc {
	var serial atomic.Uint64
	return func(e *corev1.Event) string {
		reason := fencing.Reason(e.Reason)
		if reason != fencing.ReasonVerdict && reason != fencing.ReasonReleased && !strings.Contains(e.Message, fencing.HeldPrefix) {
			return strconv.FormatUint(serial.Add(1), 10)
		}
		about := e.InvolvedObject
		return strings.Join([]string{about.Kind, about.Name, string(about.UID), e.Reason}, " ")
	}
}

func (r recorders) recorderFor(about runtime.Object) record.EventRecorder {
	ref, ok := about.(*corev1.ObjectReference)
	if !ok {
		return r[0]
	}
	return r[crc32.ChecksumIEEE([]byte(ref.Name))%eventRecorders]
}

// Event records one, and does not wait until it is written.
func (r recorders) Event(about runtime.Object, kind, reason, message string) {
	r.recorderFor(about).Event(about, kind, reason, message)
}

// Eventf is Event with a format.
func (r recorders) Eventf(about runtime.Object, kind, reason, format string, args ...any) {
	r.recorderFor(about).Eventf(about, kind, reason, format, args...)
}

// AnnotatedEventf is Eventf with annotations.
func (r recorders) AnnotatedEventf(about runtime.Object, annotations map[string]string, kind, reason, format string, args ...any) {
	r.recorderFor(about).AnnotatedEventf(about, annotations, kind, reason, format, args...)
}

// recordInNamespace records an Event about nodefence's namespace. An Event's message may have at most 1,024 bytes.
func recordInNamespace(events record.EventRecorder, namespace, kind, reason, message string) {
	ref := &corev1.ObjectReference{APIVersion: "v1", Kind: "Namespace", Name: namespace, Namespace: metav1.NamespaceDefault}
	events.Event(ref, kind, reason, fencing.Truncate(message, 1000))
}
