// Package election makes sure that one controller acts, and knows how long it surely does (S8).
//
// Who loses the lead ends: its platform starts it anew. Who runs on a node that is silent gives it away.
package election

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/nodefence/nodefence/controller/kube"
)

// leaseMargin is how much of the leader's lease must be left beyond an
// action's deadline (S8): for clocks that run at different speeds and for the
// action's last packet.
const leaseMargin = 2 * time.Second

// Settings say how the leader is elected. The times are longer than
// client-go's defaults, so that a power-off fits into what is left of the lease.
type Settings struct {
	// Namespace and Name are those of the Lease.
	Namespace, Name string
	// Identity tells this process from all others.
	Identity string
	// LeaseDuration is how long others wait before they take over. Longer than
	// RenewDeadline, which is longer than RetryPeriod.
	LeaseDuration, RenewDeadline, RetryPeriod time.Duration
	// After is how long others may take the lead first.
	After time.Duration
}

// Leadership tells whether this controller is the one that acts (S8).
type Leadership interface {
	// Remaining is how long the leader's lease is certain to last if it is not
	// renewed again; zero or less for one that does not lead.
	Remaining() time.Duration
	// Regained is when the connection to the API server came back for the last time:
	// the present while it is lost, and zero when it never was (S6).
	Regained() time.Time
}

// DefaultSettings gives the times that are used unless told otherwise.
func DefaultSettings() Settings {
	return Settings{Name: "nodefence", LeaseDuration: 30 * time.Second, RenewDeadline: 20 * time.Second, RetryPeriod: 3 * time.Second}
}

// LongestAction is the longest deadline of an action that a leader can be sure to
// outlast at any time: between two renewals, one of which may fail, with the
// margin of S8.
func (s Settings) LongestAction() time.Duration {
	return s.LeaseDuration - 2*s.RetryPeriod - leaseMargin
}

func (s Settings) validate() error {
	if longest := s.LongestAction(); longest < kube.PatchDeadline {
		return fmt.Errorf("leader election: a lease of %s that is renewed every %s leaves %s for an action, but a taint needs %s; lengthen the lease",
			s.LeaseDuration, s.RetryPeriod, longest, kube.PatchDeadline)
	}
	return nil
}

// Election holds the leader's lease and knows how long it surely lasts.
type Election struct {
	Settings Settings
	now      func() time.Time
	// renewed is when the last successful renewal was sent; nil while not leading.
	// Sent, not answered: others count from when the API server stored it, which
	// is later.
	renewed atomic.Pointer[time.Time]
	// regained is when a renewal succeeded after several had not.
	regained atomic.Pointer[time.Time]
	lock     *timedLock
	client   typedcoordinationv1.LeaseInterface
	// leases tell when the lease is free.
	leases cache.SharedIndexInformer
	mu     sync.Mutex
	// campaign ends the present campaign; nil before the first one.
	campaign context.CancelFunc
	// writing: the lease is being written, and only the answer will tell whether we lead.
	// freed: meanwhile it was seen to be free.
	writing, freed bool
	// yielded: the lead was given away on purpose.
	yielded atomic.Bool
	// deposed is set for good once another process was seen to hold the lease during our term.
	deposed atomic.Bool
}

// New makes one that has not begun. leases is the client for the leader's own Lease.
func New(client kube.API, leases typedcoordinationv1.CoordinationV1Interface, s Settings, now func() time.Time) (*Election, error) {
	if err := s.validate(); err != nil {
		return nil, err
	}
	lock, err := resourcelock.New(resourcelock.LeasesResourceLock, s.Namespace, s.Name,
		client.CoreV1(), leases, resourcelock.ResourceLockConfig{Identity: s.Identity})
	if err != nil {
		return nil, fmt.Errorf("leader election: %w", err)
	}
	e := &Election{Settings: s, now: now, client: leases.Leases(s.Namespace)}
	e.lock = &timedLock{Interface: lock, e: e}
	e.leases = kube.NewInformer(client, client.CoordinationV1().Leases(s.Namespace), &coordinationv1.Lease{}, nil)
	_, err = e.leases.AddEventHandler(cache.ResourceEventHandlerFuncs{UpdateFunc: func(before, now any) {
		b, wasLease := before.(*coordinationv1.Lease)
		n, isLease := now.(*coordinationv1.Lease)
		if wasLease && isLease {
			e.leaseUpdated(b, n)
		}
	}})
	if err != nil {
		return nil, fmt.Errorf("watch the leader's lease: %w", err)
	}
	return e, nil
}

// Watch learns at once that the lease is free, until ctx ends.
func (e *Election) Watch(ctx context.Context) { e.leases.RunWithContext(ctx) }

// Remaining is how long the lease surely lasts without another renewal.
func (e *Election) Remaining() time.Duration {
	at := e.renewed.Load()
	if at == nil || e.deposed.Load() {
		return 0
	}
	return e.Settings.LeaseDuration - elapsed(*at, e.now())
}

// errDeposed is the cause when the API server does not have this process as the leader.
var errDeposed = errors.New("this process is no longer the leader")

// Confirm reads the leader's lease from the API server, and returns nil if this process holds it. Unlike Remaining, it does
// not depend on the local clock. If another process holds the lease, the term ends.
func (e *Election) Confirm(ctx context.Context) error {
	if e.deposed.Load() {
		return errDeposed
	}
	ctx, cancel := context.WithTimeout(kube.Urgently(ctx), kube.StoreDeadline)
	defer cancel()
	l, err := e.client.Get(ctx, e.Settings.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("confirm the leadership: %w", err)
	}
	holder := resourcelock.LeaseSpecToLeaderElectionRecord(&l.Spec).HolderIdentity
	e.noteHolder(holder)
	if holder != e.Settings.Identity {
		return errDeposed
	}
	return nil
}

// noteHolder ends the term if the lease, as just read, belongs to another process. client-go would keep trying to renew
// it, and keep the term running, for the whole RenewDeadline.
func (e *Election) noteHolder(holder string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if holder != "" && holder != e.Settings.Identity && e.renewed.Load() != nil {
		e.deposed.Store(true)
		e.campaign()
	}
}

// errNotLeader is the cause when the leader's lease does not last (S8).
var errNotLeader = errors.New("the leader's lease expires before the action's deadline")

// MayAct tells whether an irrevocable action may begin: only while the leader's
// lease outlasts its deadline (S8).
func (e *Election) MayAct(deadline time.Duration) error {
	if left := e.Remaining(); left < deadline+leaseMargin {
		return fmt.Errorf("%w: %s left, %s required", errNotLeader, left.Round(time.Millisecond), deadline+leaseMargin)
	}
	return nil
}

// Regained is when the connection to the API server came back for the last time. Who
// renews every few seconds notices first that it is gone.
func (e *Election) Regained() time.Time {
	now := e.now()
	if at := e.renewed.Load(); at != nil && e.lost(*at, now) {
		return now
	}
	if at := e.regained.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// lost tells whether so much time has passed since a renewal that the next three have
// not succeeded, and every kubelet has meanwhile renewed its Lease without our seeing it.
func (e *Election) lost(renewed, now time.Time) bool {
	return elapsed(renewed, now) > max(3*e.Settings.RetryPeriod+e.Settings.RetryPeriod/2, kubeletPeriod)
}

// kubeletPeriod is how often a kubelet renews its Lease.
const kubeletPeriod = 10 * time.Second

// elapsed is the time from a to b by the clock that has gone further: the monotonic
// one stands still while the machine is suspended, and the other one may be set
// back.
func elapsed(a, b time.Time) time.Duration {
	return max(b.Sub(a), b.Round(0).Sub(a.Round(0)))
}

// seen takes in a change of the lease: one that its holder has released is free now, and
// client-go would look again only after a while.
func (e *Election) leaseUpdated(before, now *coordinationv1.Lease) {
	held := func(l *coordinationv1.Lease) bool {
		return l.Spec.HolderIdentity != nil && *l.Spec.HolderIdentity != ""
	}
	if now.Name != e.Settings.Name || !held(before) || held(now) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.freed = true
	e.restartCampaign()
}

// tryAtOnce ends a campaign that would wait, so that a new one begins. mu is held.
func (e *Election) restartCampaign() {
	if e.writing {
		return
	}
	if e.freed && e.renewed.Load() == nil && e.campaign != nil {
		e.campaign()
	}
	e.freed = false
}

// Yield gives the lead away. What was begun ends first, as at a stop.
func (e *Election) Yield() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.renewed.Load() != nil && e.campaign != nil && !e.yielded.Swap(true) {
		e.campaign()
	}
}

// GaveAway tells whether the lead was given away on purpose.
func (e *Election) GaveAway() bool { return e.yielded.Load() }

// Run campaigns until ctx ends or the lease is lost or given away. lead runs while
// leading, with a context that ends with the lease.
func (e *Election) Run(ctx context.Context, log *zap.Logger, lead func(context.Context)) error {
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(e.Settings.After):
	}
	for {
		if led, err := e.runOnce(ctx, log, lead); led || err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// runOnce is one campaign. One that ends without having led was ended by seen, and is
// begun anew at once.
func (e *Election) runOnce(ctx context.Context, log *zap.Logger, lead func(context.Context)) (led bool, err error) {
	ctx, cancel := context.WithCancel(kube.Urgently(ctx))
	defer cancel()
	e.mu.Lock()
	e.campaign = cancel
	e.mu.Unlock()
	done := make(chan struct{})
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: e.lock, Name: e.Settings.Name,
		LeaseDuration: e.Settings.LeaseDuration, RenewDeadline: e.Settings.RenewDeadline, RetryPeriod: e.Settings.RetryPeriod,
		// It is released below, after everything that acts has ended: client-go
		// would release it while lead still winds up.
		ReleaseOnCancel: false,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				defer close(done)
				log.Info("leading", zap.String("identity", e.Settings.Identity))
				lead(kube.AtLeisure(ctx))
				cancel()
			},
			// Called also by one that never led.
			OnStoppedLeading: func() { led = e.renewed.Swap(nil) != nil },
			OnNewLeader:      func(identity string) { log.Info("leader", zap.String("identity", identity)) },
		},
	})
	if err != nil {
		return false, fmt.Errorf("leader election: %w", err)
	}
	elector.Run(ctx)
	if !led {
		return false, nil
	}
	select {
	case <-done:
		e.release(log)
	case <-time.After(e.Settings.RetryPeriod):
		// A driver whose library takes no context may still be at it (S8).
		log.Warn("an action is still in progress, so the leader's lease is kept; other replicas must wait until it expires")
	}
	return true, nil
}

// release gives the lease up once everything that acted has ended.
func (e *Election) release(log *zap.Logger) {
	ctx, cancel := context.WithTimeout(kube.Urgently(context.Background()), e.Settings.RetryPeriod)
	defer cancel()
	record, _, err := e.lock.Interface.Get(ctx)
	if err != nil || record.HolderIdentity != e.Settings.Identity {
		return
	}
	now := metav1.NewTime(e.now())
	err = e.lock.Interface.Update(ctx, resourcelock.LeaderElectionRecord{
		LeaderTransitions: record.LeaderTransitions, LeaseDurationSeconds: 1, AcquireTime: now, RenewTime: now,
	})
	if err != nil {
		log.Info("failed to give up the leader's lease; other replicas must wait until it expires", zap.Error(err))
	}
}

// timedLock notes when each successful renewal was sent.
type timedLock struct {
	resourcelock.Interface
	e *Election
}

// longestLease is for how long a lease of others is believed to last, unless our own lasts longer: one that somebody
// has broken would keep everybody from leading.
const maxLeaseDuration = time.Hour

// Get reads the lease.
func (l *timedLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	r, raw, err := l.Interface.Get(ctx)
	if err == nil {
		l.e.noteHolder(r.HolderIdentity)
		r.LeaseDurationSeconds = min(r.LeaseDurationSeconds, int(max(maxLeaseDuration, l.e.Settings.LeaseDuration)/time.Second))
	}
	return r, raw, err
}

// Create acquires a lease that nobody had.
func (l *timedLock) Create(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.timed(r, func() error { return l.Interface.Create(ctx, r) })
}

// Update acquires or renews the lease.
func (l *timedLock) Update(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.timed(r, func() error { return l.Interface.Update(ctx, r) })
}

func (l *timedLock) timed(r resourcelock.LeaderElectionRecord, write func() error) error {
	l.e.mu.Lock()
	l.e.writing = true
	l.e.mu.Unlock()
	sent := l.e.now()
	err := write()
	l.e.mu.Lock()
	defer l.e.mu.Unlock()
	l.e.writing = false
	defer l.e.restartCampaign()
	if err == nil && r.HolderIdentity == l.e.Settings.Identity {
		if last := l.e.renewed.Swap(&sent); last != nil && l.e.lost(*last, sent) {
			now := l.e.now()
			l.e.regained.Store(&now)
		}
	}
	return err
}
