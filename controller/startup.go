package controller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/leader/health"
)

// leaderWatcher is a notifier that can report that there is no leader.
type leaderWatcher interface {
	WatchLeader(ctx context.Context, replica string, renewed func() time.Time, obstacle func(context.Context) error)
}

// watchLeader has the notifier follow the election until ctx ends or stop is called (S14).
func (c *Controller) watchLeader(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	if n, ok := c.reporter.Notifier.(leaderWatcher); ok {
		running.Go(func() { n.WatchLeader(ctx, c.election.Settings.Identity, c.election.Renewed, c.election.Obstacle) })
	}
	return func() { cancel(); running.Wait() }
}

// synced reports whether the caches are filled. The replica is ready from then on.
func (c *Controller) synced() bool {
	if c.kube.HasSynced() && c.leaseFeed.HasSynced() && c.requests.HasSynced() {
		c.ready.Store(true)
	}
	return c.ready.Load()
}

// mayCampaign reports whether this replica should try to become the leader. It normally fills its caches first. But only a
// leader can name the cause, so it does not wait if the other replicas are unlikely to do better: a permission is missing, or it
// has already made way for them.
func (c *Controller) mayCampaign() bool {
	yielded := !c.keepLeadUntil.IsZero()
	return c.synced() || yielded || slices.ContainsFunc(slices.Collect(maps.Values(c.kube.Watches.Down())), health.Denied)
}

// loadState waits for the caches, then loads what the previous leader has stored (S9). It returns an error if another replica
// should try instead. Otherwise it retries, while the self-check reports the failure.
func (c *Controller) loadState(ctx context.Context) error {
	const task = "start its work"
	for !c.synced() {
		if len(c.kube.Watches.Down()) == 0 { // Otherwise the self-check knows the cause.
			c.failures.Note(task, errNotSynced, c.clock.Now())
		}
		if !clock.Sleep(ctx, time.Second) {
			return errors.Join(errNotSynced, ctx.Err())
		}
	}
	mayGiveUp := c.health.Record().Impaired.Message == "" // Otherwise the previous leader could not work either.
	for _, load := range []func(context.Context) error{c.loadCases, c.resumeStorm} {
		for err := load(ctx); err != nil; err = load(ctx) {
			c.failures.Note(task, err, c.clock.Now())
			if mayGiveUp && !health.Denied(err) || !clock.Sleep(ctx, selfCheckEvery) {
				return err
			}
			c.retryLog.Warn("failed to load the stored state; retrying", zap.Error(err))
		}
	}
	c.failures.Note(task, nil, c.clock.Now())
	return nil
}
