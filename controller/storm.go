package controller

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/internal/term"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// lookEvery is how often the leader looks at the whole cluster.
const stormCheckEvery = time.Second

// stormWatch knows whether there is a storm.
type stormWatch struct {
	mu    sync.Mutex
	storm fencing.Storm
	// recorded tells whether the Lease says so, too.
	recorded bool
}

func (w *stormWatch) get() fencing.Storm {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.storm
}

// change puts the storm into its next state, and tells whether that is to be recorded.
func (w *stormWatch) change(next func(fencing.Storm) fencing.Storm) (s fencing.Storm, unrecorded bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.storm = next(w.storm)
	return w.storm, w.recorded != w.storm.On()
}

func (w *stormWatch) setRecorded(on bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recorded = on
}

// cluster gives what is known of the cluster for a decision about a node (S6).
func (c *Controller) clusterFacts(node string) fencing.ClusterFacts {
	cl := c.memory.Nodes.Cluster(node)
	cl.StormSeenAt = c.storms.get().SeenFor(cl.Domain.Name)
	cl.RegainedAt = c.clock.At(c.election.Regained())
	return cl
}

// resumeStorm takes over a storm that was not over when the last leader ended.
func (c *Controller) resumeStorm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	l, err := c.leases.Get(ctx, kube.StormLease, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return fmt.Errorf("read the storm state: %w", err)
	case l.Spec.HolderIdentity == nil || *l.Spec.HolderIdentity == "":
		return nil
	}
	since := c.clock.Now()
	if l.Spec.AcquireTime != nil {
		since = l.Spec.AcquireTime.UTC()
	}
	c.storms.change(func(fencing.Storm) fencing.Storm { return fencing.ResumeStorm(since, c.clock.Now()) })
	c.storms.setRecorded(true)
	return nil
}

// watchStorms looks at the whole cluster until ctx ends.
func (c *Controller) watchStorms(ctx context.Context) {
	tick := time.NewTicker(stormCheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			c.checkStorm(ctx)
			c.requests.AnswerPauses(ctx)
			c.reporter.Record(ctx)
		}
	}
}

// lookUp sees how many nodes are silent, tells people of a storm, and records it.
func (c *Controller) checkStorm(ctx context.Context) {
	seen := fencing.ClusterView{Now: c.clock.Now(), RegainedAt: c.clock.At(c.election.Regained())}
	c.memory.Cases.AddHeld(&seen)
	c.memory.Nodes.Listen(seen.Now, c.memory.Renewals)
	c.prober.Neighbours.Count(c.memory.Nodes.Standings())
	seen.Nodes, seen.Domains = c.memory.Nodes.Counts()
	var entries []fencing.Entry
	storm, unrecorded := c.storms.change(func(s fencing.Storm) (next fencing.Storm) {
		next, entries = s.Next(c.fleet.Budget(), seen)
		return next
	})
	for _, e := range entries {
		c.reporter.Storm(e)
	}
	c.metrics.SetStorm(storm.On())
	if !unrecorded {
		return
	}
	if err := c.recordStorm(ctx, storm); err != nil {
		// It is tried again at the next look.
		c.retryLog.Warn("failed to record the storm state", zap.Error(err))
		return
	}
	c.storms.setRecorded(storm.On())
}

// recordStorm writes the Lease that says whether there is a storm.
func (c *Controller) recordStorm(ctx context.Context, s fencing.Storm) error {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	spec := coordinationv1.LeaseSpec{}
	if s.On() {
		since := metav1.NewMicroTime(s.Since)
		now := metav1.NewMicroTime(c.clock.Now())
		spec.HolderIdentity = &c.election.Settings.Identity
		spec.AcquireTime = &since
		spec.RenewTime = &now
	}
	name := types.NamespacedName{Namespace: c.election.Settings.Namespace, Name: kube.StormLease}
	return term.ChangeLease(ctx, c.leases, name, func(l *coordinationv1.Lease) { l.Spec = spec })
}
