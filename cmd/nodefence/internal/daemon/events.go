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
	// eventsPerSecond is a separate rate limit, because Events outnumber all other requests in an
	// outage and must not delay them.
	eventsPerSecond = 50
	// eventRecorders is the number of concurrent writers. A client-go recorder waits for each
	// response and queues at most 1,000 Events. With the 250 ms responses of an outage, one
	// recorder writes only four per second.
	eventRecorders = 4
	// eventCacheSize is the deduplication cache of all recorders together. It equals client-go's
	// default.
	eventCacheSize = 4096
)

// newEventClient returns a client for Events with its own rate limit.
func newEventClient(c *cli.Cluster) (typedcorev1.EventInterface, error) {
	cfg := rest.CopyConfig(c.Config)
	cfg.RateLimiter = kube.NewRateLimiter(eventsPerSecond, 4*eventsPerSecond)
	client, err := typedcorev1.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return client.Events(""), nil
}

// recorders write Events concurrently, and keep the Events of each object in order.
type recorders [eventRecorders]record.EventRecorder

// newRecorders starts recorders that write until ctx is done.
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

// Event queues an Event without waiting for it to be written.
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
