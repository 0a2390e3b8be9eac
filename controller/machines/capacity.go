package machines

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// The readings of healthy machines use only the capacity that cases leave. A skipped reading is recorded nowhere, so it is
// neither a failure nor evidence.

const (
	// skipTick schedules the next attempt after a skipped reading. All are due at the same instants, so that they can share calls.
	skipTick = 5 * time.Second
	// maxSkip bounds the pause that an endpoint can ask of the power watch.
	maxSkip = 5 * time.Minute
	// yieldFor is how long a provider's power watch stops after the endpoint's own rate limit has delayed a case. It covers a
	// proof with the default window.
	yieldFor = 40 * time.Second
)

// capacity is the state that puts cases first.
type capacity struct {
	// gate precedes Prober.gate for healthy machines, so that their backlog never forms in front of a case.
	gate *Gate
	// running has the *attempt of each path that is being read.
	running sync.Map
	// postponed has the paths that are waiting after a skipped reading.
	postponed sync.Map
	// yields has, by provider, the time.Time until which the power watch stops.
	yields sync.Map
	// warnings has a *rate.Sometimes for each provider whose power watch has fallen behind.
	warnings sync.Map
}

// attempt is a reading that may be skipped unless a case needs it.
type attempt struct {
	// optional ends when promote is called, because a case needs the reading or its path.
	optional context.Context
	promote  context.CancelFunc
}

// level returns the urgency of a reading that began at the given level.
func (a *attempt) level(initial providers.Priority) providers.Priority {
	if a.optional.Err() != nil {
		return providers.CasePriority
	}
	return initial
}

// promote gives the path's reading in progress the priority of a case.
func (c *capacity) promote(path pathOf) {
	if t, running := c.running.Load(path); running {
		t.(*attempt).promote()
	}
}

// yield stops the provider's power watch for a while after a pause.
func (c *capacity) yield(provider string, pause time.Duration) {
	c.yields.Store(provider, time.Now().Add(pause+yieldFor))
}

func (c *capacity) yielding(provider string) bool {
	until, known := c.yields.Load(provider)
	return known && time.Now().Before(until.(time.Time))
}

func (pr *Prober) hasCase(node string) bool {
	kase, _ := pr.Memory.Cases.Get(node)
	return kase.Open()
}

// beginAttempt waits until the limits on concurrent queries allow a reading.
func (pr *Prober) beginAttempt(ctx context.Context, path pathOf, address string) (_ *attempt, end func()) {
	t := &attempt{}
	t.optional, t.promote = context.WithCancel(ctx)
	pr.capacity.running.Store(path, t)
	leaveOuter := func() {}
	if pr.hasCase(path.node) {
		t.promote()
	} else {
		leaveOuter = pr.capacity.gate.Enter(t.optional, address)
	}
	leave := pr.gate.Enter(ctx, address)
	return t, func() {
		leave()
		leaveOuter()
		pr.capacity.running.CompareAndDelete(path, t)
		t.promote()
	}
}

// outcome is what remains to be done after a query.
type outcome struct {
	// skipFor is the time until the next attempt if the reading was skipped, and otherwise zero.
	skipFor time.Duration
	// deliver, if set, passes the reading to the periodic check. Call it once the reading is recorded.
	deliver func()
}

// query takes a reading with the priority of whoever needs it.
func (pr *Prober) query(ctx context.Context, t *attempt, node string, p fencing.Policy, path fleet.ManagementPath) (fencing.Reading, outcome) {
	level := providers.WatchPriority
	inspector := pr.inspector(pathOf{node, path.Provider})
	if inspector != nil {
		level = providers.CheckPriority
	}
	current := func() providers.Priority { return t.level(level) }
	ctx, skipped := providers.WithPriority(ctx, current, func(pause time.Duration) {
		if current() == providers.CasePriority {
			pr.capacity.yield(path.Provider, pause)
		}
	})
	if current() == providers.WatchPriority && pr.capacity.yielding(path.Provider) {
		return fencing.Reading{}, outcome{skipFor: untilTick(skipTick)}
	}
	begin := pr.Clock.Now()
	r, deliver := pr.readOrInspect(ctx, node, p, path, inspector)
	if r.Failure.Throttled && skipped() {
		return fencing.Reading{}, outcome{skipFor: untilTick(skipTick)}
	}
	if !r.Failed() || !errors.Is(ctx.Err(), context.Canceled) {
		pr.Metrics.ObserveReading(r, pr.Clock.Now().Sub(begin))
	}
	if r.Failure.Throttled && current() == providers.WatchPriority { // The periodic check reports an endpoint that keeps rejecting.
		return fencing.Reading{}, outcome{skipFor: max(untilTick(max(skipTick, p.WatchEvery)), min(r.Failure.RetryAfter, maxSkip))}
	}
	return r, outcome{deliver: deliver}
}

// untilTick returns the time until the last skipTick within d.
func untilTick(d time.Duration) time.Duration {
	now := time.Now()
	return now.Add(d).Truncate(skipTick).Sub(now)
}

// postpone ends a skipped reading, and queues the node when it may be read again.
func (pr *Prober) postpone(node string, p fencing.Policy, managementPath fleet.ManagementPath, wait time.Duration) {
	path := pathOf{node, managementPath.Provider}
	pr.capacity.postponed.Store(path, true)
	pr.Memory.Mailbox.EndReadings(node, managementPath.Provider, nil)
	if pr.hasCase(node) {
		pr.Wake(node)
	}
	pr.warnIfBehind(node, p, managementPath)
	pr.Background(func(ctx context.Context) {
		clock.Sleep(ctx, wait)
		pr.capacity.postponed.Delete(path)
		pr.Wake(node)
	})
}

// warnIfBehind logs, once an hour, that the power watch has missed a whole interval.
func (pr *Prober) warnIfBehind(node string, p fencing.Policy, path fleet.ManagementPath) {
	last := pr.Memory.Paths.Of(node, path.Source).AskedAt
	if last.IsZero() || pr.Clock.Now().Sub(last) <= 2*p.WatchEvery {
		return
	}
	hourly, _ := pr.capacity.warnings.LoadOrStore(path.Provider, &rate.Sometimes{Interval: time.Hour})
	hourly.(*rate.Sometimes).Do(func() {
		pr.Log.Warn("a rate limit slows the power watch, so a proof may start only when the node's Lease is late; raise proof.watch or the limit",
			zap.String("provider", path.Provider))
	})
}
