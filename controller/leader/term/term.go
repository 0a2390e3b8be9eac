// Package term keeps a deposed leader from writing (S8).
//
// A leader that is paused, for example with its virtual machine, does not know on waking that another has taken over. Its
// clock may have stopped too, so the local expiry of its Lease is not enough.
//
// Every update carries a resource version, which the API server checks. That rejects the write if a later leader has
// written the object, unless the deposed leader has since read the newer version. So an update may use only two kinds of
// version: one that this term wrote itself, and one that was read before the API server last confirmed the leadership.
//
// The guard travels in the term's context, so that everything started by the leader is covered. Without a guard in the
// context, as in the command-line tools, nothing is checked.
package term

import (
	"context"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/record"

	"github.com/nodefence/nodefence/controller/internal/fresh"
)

// Leadership is what a Guard needs of the leader election.
type Leadership interface {
	// Remaining returns how long the leader's Lease lasts by the local clock.
	Remaining() time.Duration
	// Confirm returns nil if the API server has this process as the holder of the leader's Lease.
	Confirm(ctx context.Context) error
}

// maxVersions bounds the versions that a Guard remembers. Forgetting one costs a single extra read.
const maxVersions = 4096

// Guard checks the writes of one leader.
type Guard struct {
	leader    Leadership
	confirmed fresh.Shared[struct{}]

	mu sync.Mutex
	// written maps an object to the resource version that this term's last write gave it.
	written map[types.UID]string
}

// NewGuard returns a guard that has seen no writes.
func NewGuard(l Leadership) *Guard { return &Guard{leader: l, written: map[types.UID]string{}} }

// Confirm returns nil if the API server had this process as the leader at some time after the call began. Concurrent calls
// share a request.
func (g *Guard) Confirm(ctx context.Context) error {
	_, err := g.confirmed.Read(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, g.leader.Confirm(ctx) })
	return err
}

type guardKey struct{}

// Context returns a context in which this package's functions use the guard.
func (g *Guard) Context(ctx context.Context) context.Context {
	return context.WithValue(ctx, guardKey{}, g)
}

func guardOf(ctx context.Context) *Guard {
	g, _ := ctx.Value(guardKey{}).(*Guard)
	return g
}

// Check returns an error if the process is no longer the leader. It asks the API server only if the Lease has expired by
// the local clock. Use it before anything that has no resource version, such as a create or a notification.
func Check(ctx context.Context) error {
	if g := guardOf(ctx); g != nil && g.leader.Remaining() <= 0 {
		return g.leader.Confirm(ctx)
	}
	return nil
}

// BeforeUpdate returns an error unless the API server will reject an update of o that follows a later leader's write.
func BeforeUpdate(ctx context.Context, o metav1.Object) error {
	g := guardOf(ctx)
	if g == nil {
		return nil
	}
	g.mu.Lock()
	version, known := g.written[o.GetUID()]
	g.mu.Unlock()
	if known && version == o.GetResourceVersion() {
		return Check(ctx)
	}
	return g.Confirm(ctx)
}

// Wrote records the API server's response to a successful write. It is optional: without it, the next update of the
// object confirms the leadership first.
func Wrote(ctx context.Context, o metav1.Object) {
	g := guardOf(ctx)
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.written) >= maxVersions {
		clear(g.written)
	}
	g.written[o.GetUID()] = o.GetResourceVersion()
}

// ChangeLease applies a change to a Lease in which the leader keeps state, and creates the Lease if it is missing.
func ChangeLease(ctx context.Context, leases typedcoordinationv1.LeaseInterface, name types.NamespacedName, change func(*coordinationv1.Lease)) error {
	l, err := leases.Get(ctx, name.Name, metav1.GetOptions{})
	missing := apierrors.IsNotFound(err)
	if missing {
		l, err = &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name.Name, Namespace: name.Namespace}}, nil
	}
	if err != nil {
		return err
	}
	if err := BeforeUpdate(ctx, l); err != nil {
		return err
	}
	change(l)
	if missing {
		l, err = leases.Create(ctx, l, metav1.CreateOptions{})
	} else {
		l, err = leases.Update(ctx, l, metav1.UpdateOptions{})
	}
	if err == nil {
		Wrote(ctx, l)
	}
	return err
}

// Events returns a recorder whose method Event records nothing once the process is no longer the leader.
func (g *Guard) Events(to record.EventRecorder) record.EventRecorder { return recorder{to, g} }

type recorder struct {
	record.EventRecorder
	guard *Guard
}

// Event records an Event if the process is still the leader.
func (r recorder) Event(about runtime.Object, kind, reason, message string) {
	if Check(r.guard.Context(context.Background())) == nil {
		r.EventRecorder.Event(about, kind, reason, message)
	}
}
