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
	told, eventsFrom string
	next             time.Time
}

// Resume loads the previous leader's record. On failure, notifications are repeated rather than
// lost.
func (p *Reporter) Resume(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	l, err := p.Leases.Get(ctx, kube.StormLease, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		p.Log.Warn("failed to read which notifications and Events were sent; some notifications may be repeated, and some Events may be missing", zap.Error(err))
	default:
		p.sent = sentRecord{told: l.Annotations[SentAnnotation], eventsFrom: l.Annotations[eventsFromAnnotation]}
		p.backlog.resumeFrom, _ = time.Parse(time.RFC3339, p.sent.eventsFrom) // Anything else counts as none.
		if r, ok := p.Notifier.(recorder); ok {
			r.Resume([]byte(p.sent.told))
		}
	}
}

// Settle resolves the notifications about cases and Nodes that no longer exist.
func (p *Reporter) Settle(isCase, isNode func(name string) bool) {
	if r, ok := p.Notifier.(recorder); ok {
		r.Settle(isCase, isNode)
	}
}

// WarnedMachines returns the nodes for whose machines the previous leader left a warning open. Call it after Resume.
func (p *Reporter) WarnedMachines() []string {
	if r, ok := p.Notifier.(interface{ WarnedMachines() []string }); ok {
		return r.WarnedMachines()
	}
	return nil
}

// Record stores the record of sent notifications and Events if it has changed.
func (p *Reporter) Record(ctx context.Context) {
	if p.Clock.Now().Before(p.sent.next) {
		return
	}
	now := p.sent
	now.eventsFrom = p.backlog.oldest()
	if r, ok := p.Notifier.(recorder); ok {
		now.told = string(r.Record())
	}
	if now == p.sent {
		return
	}
	p.sent.next = p.Clock.Now().Add(recordEvery)
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	if err := p.writeSent(ctx, now); err != nil {
		p.RetryLog.Warn("failed to record which notifications and Events were sent; a new leader may repeat them", zap.Error(err))
		return
	}
	p.sent.told, p.sent.eventsFrom = now.told, now.eventsFrom
}

func (p *Reporter) writeSent(ctx context.Context, sent sentRecord) error {
	return term.ChangeLease(ctx, p.Leases, types.NamespacedName{Namespace: p.Namespace, Name: kube.StormLease}, func(l *coordinationv1.Lease) {
		metav1.SetMetaDataAnnotation(&l.ObjectMeta, SentAnnotation, sent.told)
		delete(l.Annotations, eventsFromAnnotation)
		if sent.eventsFrom != "" {
			l.Annotations[eventsFromAnnotation] = sent.eventsFrom
		}
	})
}

// New returns a Reporter. Without a Notifier, it reports only to the log, Events and metrics.
func New(p Reporter) *Reporter {
	if p.Notifier == nil {
		p.Notifier = nopNotifier{}
	}
	p.backlog = newBacklog()
	return &p
}

type nopNotifier struct{}

// Begin does nothing.
func (nopNotifier) Begin(context.Context) (wait func()) { return func() {} }

// Notify does nothing.
func (nopNotifier) Notify(...message.Notice) {}

// Begin sends notifications and the Events that had to wait, until ctx ends or end is called.
func (p *Reporter) Begin(ctx context.Context) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	wait := p.Notifier.Begin(ctx)
	var releasing sync.WaitGroup
	releasing.Go(func() { p.releaseBacklog(ctx) })
	return func() {
		cancel()
		wait()
		releasing.Wait()
	}
}

// Resumed reports a case, open or closed, that the previous leader may not have reported.
func (p *Reporter) Resumed(kase fencing.Case) {
	p.Notifier.Notify(message.OfResumed(kase, p.Clock.Now())...)
	p.backlog.resume(kase, p.Clock.Now())
}
