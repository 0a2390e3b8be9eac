package reporting

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/kube/ownerkind"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// Each pass writes at most maxOwnerEvents Events, StatefulSets and virtual machines first. An Event
	// that becomes outdated while it waits is skipped.
	ownersEvery, maxOwnerEvents = 5 * time.Second, 50
	// ownersDeadline bounds one write, and ownersPassDeadline one pass.
	ownersDeadline, ownersPassDeadline = 5 * time.Second, 20 * time.Second
	// forbiddenFor is how long writes are suspended after a Forbidden error.
	forbiddenFor = 10 * time.Minute
)

// EventWriter writes an Event into its namespace.
type EventWriter interface {
	CreateWithEventNamespaceWithContext(ctx context.Context, e *corev1.Event) (*corev1.Event, error)
}

// Owners reports the effect of a node's failure to the owners of its workloads. It uses
// notifications, and Events on the workload, which need only namespace permissions to read.
type Owners struct {
	*Reporter
	Kube *kube.Cluster
	// Losses returns the lost workloads.
	Losses func() []message.Loss
	// Write may be nil, which disables the Events.
	Write EventWriter

	// lastNotice and written hold each outage's latest notice and written Events.
	lastNotice map[string]message.Notice
	written    map[string]map[fencing.Reason]bool
	// lastStuck holds each case's latest notice for operators.
	lastStuck map[string]message.Notice
	forbidden time.Time
	// began is the start of this leader's term.
	began time.Time
}

// Run reports until ctx ends.
func (o *Owners) Run(ctx context.Context) {
	o.lastNotice, o.written, o.began = map[string]message.Notice{}, map[string]map[fencing.Reason]bool{}, o.Clock.Now()
	o.lastStuck = map[string]message.Notice{}
	defer o.Metrics.Stuck.Set(0)
	tick := time.NewTicker(ownersEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			o.report(ctx)
		}
	}
}

// report sends the current state of each changed outage. It skips intermediate states.
func (o *Owners) report(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, ownersPassDeadline)
	defer cancel()
	if term.Check(ctx) != nil {
		return
	}
	now := o.Clock.Now()
	losses := o.Losses()
	o.warnOperators(losses, now)
	outages := message.Outages(slices.DeleteFunc(losses, func(l message.Loss) bool { return l.Namespace == "" }))
	slices.SortStableFunc(outages, func(a, b []message.Loss) int { return rank(a[0].Kind) - rank(b[0].Kind) })
	followed := map[string]bool{}
	count := 0
	for _, outage := range outages {
		key := outage[0].Case.Name + "/" + outage[0].Key()
		followed[key] = true
		n, ok := message.OfWorkload(outage, now)
		if !ok {
			continue
		}
		short := n.Over && o.written[key] == nil && outage[0].ReleasedAt.IsZero() // It ended before it was reported.
		n.Resumed = n.Entry.At.Before(o.began)
		n.Quiet = short || n.Resumed && o.began.Sub(n.Entry.At) > message.ReplayFor
		if last, known := o.lastNotice[key]; !known || last.Entry.Reason != n.Entry.Reason {
			o.lastNotice[key] = n
			o.Notifier.Notify(n)
		} else if !n.Over && last.Entry.Message != n.Entry.Message {
			update := n
			update.Quiet = true // It only refreshes the text of the open alert.
			o.lastNotice[key] = update
			o.Notifier.Notify(update)
		}
		if o.written[key][n.Entry.Reason] || count >= maxOwnerEvents || now.Before(o.forbidden) || ctx.Err() != nil {
			continue
		}
		if o.written[key] == nil {
			o.written[key] = map[fencing.Reason]bool{}
		}
		if o.Write != nil && !n.Quiet {
			count++
			if !o.write(ctx, outage[0], n) {
				continue
			}
		}
		o.written[key][n.Entry.Reason] = true
	}
	for _, key := range slices.Sorted(maps.Keys(o.lastNotice)) {
		if followed[key] {
			continue
		}
		if n := o.lastNotice[key]; !n.Over {
			o.Notifier.Notify(message.OfLostSight(n, now))
		}
		delete(o.lastNotice, key)
		delete(o.written, key)
	}
}

func rank(kind string) int {
	if ownerkind.IsStatefulSet(kind) || kind == "VirtualMachine" {
		return 0
	}
	return 1
}

// write creates an Event, and reports whether no retry is needed. The name is derived from the
// content, so another leader cannot duplicate it.
func (o *Owners) write(ctx context.Context, l message.Loss, n message.Notice) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, ownersDeadline)
	defer cancel()
	sum := sha256.Sum256([]byte(l.Case.Name + "/" + l.Key() + "/" + string(n.Entry.Reason)))
	name := strings.TrimRight(l.Name[:min(len(l.Name), 200)], "-.")
	kind := corev1.EventTypeWarning
	if n.Over {
		kind = corev1.EventTypeNormal
	}
	at := metav1.NewTime(n.Entry.At)
	_, err := o.Write.CreateWithEventNamespaceWithContext(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: l.Namespace, Name: fmt.Sprintf("%s.%x", name, sum[:8])},
		InvolvedObject: corev1.ObjectReference{APIVersion: versions[l.Kind], Kind: ownerkind.WithoutGroup(l.Kind), Namespace: l.Namespace, Name: l.Name, UID: o.uid(ctx, l)},
		Type:           kind, Reason: string(n.Entry.Reason), Message: Cut(n.Entry.Message), Source: corev1.EventSource{Component: "nodefence"},
		FirstTimestamp: at, LastTimestamp: at, Count: 1, ReportingController: "nodefence",
	})
	switch {
	case err == nil, apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err), apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		return true // The Event exists, or its namespace is gone.
	case apierrors.IsForbidden(err):
		if o.forbidden.IsZero() {
			o.Log.Warn("cannot send Events to workload owners, because nodefence may not create Events in all namespaces; set the Helm value owners or, without Helm, run `nodefence manifests rbac/owners.yaml | kubectl apply -f -` to allow it", zap.Error(err))
		}
		o.forbidden = o.Clock.Now().Add(forbiddenFor)
		return false
	}
	o.RetryLog.Warn("failed to send an Event to a workload's owners; retrying", zap.String("namespace", l.Namespace), zap.String("workload", l.Name), zap.Error(err))
	return false
}

// versions maps common workload kinds to their API versions.
var versions = map[string]string{
	"Pod": "v1", "ReplicationController": "v1", "StatefulSet": "apps/v1", "Deployment": "apps/v1", "ReplicaSet": "apps/v1", "Job": "batch/v1",
	"VirtualMachine": "kubevirt.io/v1", "VirtualMachineInstance": "kubevirt.io/v1",
}

// uid returns the workload's UID, which kubectl describe needs to show the Event. A Deployment's
// must be read, because its pods do not have it.
func (o *Owners) uid(ctx context.Context, l message.Loss) types.UID {
	if l.UID != "" || l.Kind != "Deployment" {
		return types.UID(l.UID)
	}
	d, err := o.Kube.Dynamic.Resource(schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"}).Namespace(l.Namespace).Get(ctx, l.Name, metav1.GetOptions{})
	if err != nil {
		return "" // kubectl get events still shows the Event.
	}
	return d.GetUID()
}
