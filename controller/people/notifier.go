package people

import (
	"context"
	"time"

	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/internal/term"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Notifier tells people what was decided, after it was stored.
type Notifier interface {
	// Begin tells people until ctx ends; the result waits until nothing is sent any more.
	Begin(ctx context.Context) (wait func())
	// Tell takes notices in. It must not wait for anything.
	Tell(notices ...message.Notice)
}

// recorder is a notifier that can say what it has sent, so that the next leader does not say it again, and ends what
// was begun about cases that are gone.
type recorder interface {
	// Record gives what was sent, in a form of the notifier's own.
	Record() []byte
	// Resume takes in what the last leader has recorded, before any notice.
	Resume(record []byte)
	// Settle is called when all cases that there are have been told of.
	Settle(isCase, isNode func(name string) bool)
}

const (
	// ToldAnnotation has the record, on kube.StormLease: the leader may write that, and it outlives each case.
	ToldAnnotation = "nodefence.io/told"
	// recordEvery is the least time between two writes of the record.
	recordEvery = 5 * time.Second
)

// toldRecord knows what is recorded.
type sentRecord struct {
	text string
	next time.Time
}

// Resume takes over what the last leader has told. Without that people are told twice, which is better than never.
func (p *Reporter) Resume(ctx context.Context) {
	r, ok := p.Notifier.(recorder)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	l, err := p.Leases.Get(ctx, kube.StormLease, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		p.Log.Warn("failed to read which notifications were sent; some may be repeated", zap.Error(err))
	default:
		p.sent = sentRecord{text: l.Annotations[ToldAnnotation]}
		r.Resume([]byte(p.sent.text))
	}
}

// Settle ends what was told of cases and Nodes that are gone.
func (p *Reporter) Settle(isCase, isNode func(name string) bool) {
	if r, ok := p.Notifier.(recorder); ok {
		r.Settle(isCase, isNode)
	}
}

// Record writes down what people were told, if that has changed.
func (p *Reporter) Record(ctx context.Context) {
	r, ok := p.Notifier.(recorder)
	if !ok || p.Clock.Now().Before(p.sent.next) {
		return
	}
	text := string(r.Record())
	if text == p.sent.text {
		return
	}
	p.sent.next = p.Clock.Now().Add(recordEvery)
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	if err := p.writeSent(ctx, text); err != nil {
		p.Again.Warn("failed to record which notifications were sent; a new leader may repeat them", zap.Error(err))
		return
	}
	p.sent.text = text
}

func (p *Reporter) writeSent(ctx context.Context, text string) error {
	return term.ChangeLease(ctx, p.Leases, types.NamespacedName{Namespace: p.Namespace, Name: kube.StormLease}, func(l *coordinationv1.Lease) {
		metav1.SetMetaDataAnnotation(&l.ObjectMeta, ToldAnnotation, text)
	})
}

// New completes it; without a notifier nobody is told in another way than by log, Events and metrics.
func New(p Reporter) *Reporter {
	if p.Notifier == nil {
		p.Notifier = nopNotifier{}
	}
	return &p
}

// silent tells nobody.
type nopNotifier struct{}

// Begin does nothing.
func (nopNotifier) Begin(context.Context) (wait func()) { return func() {} }

// Tell does nothing.
func (nopNotifier) Tell(...message.Notice) {}

// Begin has people told until the term ends, or the result is called.
func (p *Reporter) Begin(ctx context.Context) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	wait := p.Notifier.Begin(ctx)
	return func() {
		cancel()
		wait()
	}
}

// Resumed tells of a case that the last leader may not have come to tell of, its end
// included.
func (p *Reporter) Resumed(kase fencing.Case) {
	p.Notifier.Tell(message.OfResumed(kase, p.Clock.Now())...)
}
