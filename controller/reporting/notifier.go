package reporting

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Notifier sends notifications about stored decisions.
type Notifier interface {
	// Begin sends until ctx ends. wait blocks until sending has stopped.
	Begin(ctx context.Context) (wait func())
	// Notify queues notices. It must not block.
	Notify(notices ...message.Notice)
}

// recorder is a Notifier whose state survives a change of leader, so that notifications are not
// repeated and alerts for deleted cases are resolved.
type recorder interface {
	// Record returns an opaque record of what was sent.
	Record() []byte
	// Resume loads the previous leader's record. It is called before any notice.
	Resume(record []byte)
	// Settle is called after all existing cases have been reported.
	Settle(isCase, isNode func(name string) bool)
}

const (
	// SentAnnotation holds the record of sent notifications. It is on kube.StormLease, which the
	// leader may write and which outlives cases.
	SentAnnotation = "nodefence.io/told"
	// eventsFromAnnotation, on the same Lease, is the time of the oldest timeline entry whose Events are still waiting.
	eventsFromAnnotation = "nodefence.io/events-from"
	// recordEvery is the minimum interval between writes of the record.
	recordEvery = 5 * time.Second
)

// sentRecord is the stored record, and the earliest time of the next write.
type sentRecord struct {
	notified, eventsFrom string
	next                 time.Time
}

// Resume loads the previous leader's record. On failure, notifications are repeated rather than
// lost.
func (r *Reporter) Resume(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	l, err := r.Leases.Get(ctx, kube.StormLease, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		r.Log.Warn("failed to read which notifications and Events were sent; some notifications may be repeated, and some Events may be missing", zap.Error(err))
	default:
		r.sent = sentRecord{notified: l.Annotations[SentAnnotation], eventsFrom: l.Annotations[eventsFromAnnotation]}
		r.backlog.resumeFrom, _ = time.Parse(time.RFC3339, r.sent.eventsFrom) // Anything else counts as none.
		if rec, ok := r.Notifier.(recorder); ok {
			rec.Resume([]byte(r.sent.notified))
		}
	}
}

// Settle resolves the notifications about cases and Nodes that no longer exist.
func (r *Reporter) Settle(isCase, isNode func(name string) bool) {
	if rec, ok := r.Notifier.(recorder); ok {
		rec.Settle(isCase, isNode)
	}
}

// WarnedMachines returns the nodes for whose machines the previous leader left a warning open. Call it after Resume.
func (r *Reporter) WarnedMachines() []string {
	if rec, ok := r.Notifier.(interface{ WarnedMachines() []string }); ok {
		return rec.WarnedMachines()
	}
	return nil
}

// Record stores the record of sent notifications and Events if it has changed.
func (r *Reporter) Record(ctx context.Context) {
	if r.Clock.Now().Before(r.sent.next) {
		return
	}
	now := r.sent
	now.eventsFrom = r.backlog.oldest()
	if rec, ok := r.Notifier.(recorder); ok {
		now.notified = string(rec.Record())
	}
	if now == r.sent {
		return
	}
	r.sent.next = r.Clock.Now().Add(recordEvery)
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	if err := r.writeSent(ctx, now); err != nil {
		r.RetryLog.Warn("failed to record which notifications and Events were sent; a new leader may repeat them", zap.Error(err))
		return
	}
	r.sent.notified, r.sent.eventsFrom = now.notified, now.eventsFrom
}

func (r *Reporter) writeSent(ctx context.Context, sent sentRecord) error {
	return term.ChangeLease(ctx, r.Leases, types.NamespacedName{Namespace: r.Namespace, Name: kube.StormLease}, func(l *coordinationv1.Lease) {
		metav1.SetMetaDataAnnotation(&l.ObjectMeta, SentAnnotation, sent.notified)
		delete(l.Annotations, eventsFromAnnotation)
		if sent.eventsFrom != "" {
			l.Annotations[eventsFromAnnotation] = sent.eventsFrom
		}
	})
}

// New returns a Reporter. Without a Notifier, it reports only to the log, Events and metrics.
func New(r Reporter) *Reporter {
	if r.Notifier == nil {
		r.Notifier = nopNotifier{}
	}
	r.backlog = newBacklog()
	return &r
}

type nopNotifier struct{}

// Begin does nothing.
func (nopNotifier) Begin(context.Context) (wait func()) { return func() {} }

// Notify does nothing.
func (nopNotifier) Notify(...message.Notice) {}

// Begin sends notifications and the Events that had to wait, until ctx ends or end is called.
func (r *Reporter) Begin(ctx context.Context) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	wait := r.Notifier.Begin(ctx)
	var releasing sync.WaitGroup
	releasing.Go(func() { r.releaseBacklog(ctx) })
	return func() {
		cancel()
		wait()
		releasing.Wait()
	}
}

// Resumed reports a case, open or closed, that the previous leader may not have reported.
func (r *Reporter) Resumed(kase fencing.Case) {
	r.Notifier.Notify(message.OfResumed(kase, r.Clock.Now())...)
	r.backlog.resume(kase, r.Clock.Now())
}
