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

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/health"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const stormCheckEvery = time.Second

// stormWatch holds the current storm state.
type stormWatch struct {
	mu    sync.Mutex
	storm fencing.Storm
	// recorded is whether the storm Lease says that there is a storm.
	recorded bool
	// advised has the nodes that this outage's remedies have covered.
	advised map[string]bool
}

// advise records the nodes that a remedy covers, and reports whether any of them is new.
func (w *stormWatch) advise(nodes []string) (added bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.storm.Since.IsZero() {
		clear(w.advised)
		return false
	}
	for _, node := range nodes {
		added = added || !w.advised[node]
		w.advised[node] = true
	}
	return added
}

func (w *stormWatch) get() fencing.Storm {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.storm
}

// change advances the state, and reports whether the storm Lease is now out of date.
func (w *stormWatch) change(next func(fencing.Storm) fencing.Storm) (s fencing.Storm, unrecorded bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.storm = next(w.storm)
	return w.storm, w.recorded != w.storm.Active()
}

func (w *stormWatch) setRecorded(on bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recorded = on
}

// clusterFacts returns the cluster-wide input for a decision about a node (S6).
func (c *Controller) clusterFacts(node string) fencing.ClusterFacts {
	cl := c.memory.Nodes.Cluster(node)
	cl.StormSeenAt = c.storms.get().SeenFor(cl.Domain.Name)
	cl.RegainedAt = c.regainedAt()
	return cl
}

// resumeStorm continues a storm that the previous leader recorded.
func (c *Controller) resumeStorm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	// An open alert needs its end, even if its outage is not in the storm Lease.
	c.storms.change(func(fencing.Storm) fencing.Storm {
		return fencing.Storm{Since: c.health.Record().StormSince, SmallerOutage: true}
	})
	var inherited fencing.ClusterView
	c.memory.Cases.AddHeld(&inherited, false)
	c.storms.advise(inherited.Waiting)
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

// watchStorms checks for storms, answers pauses and records sent notifications, until ctx ends.
func (c *Controller) watchStorms(ctx context.Context) {
	tick := time.NewTicker(stormCheckEvery)
	defer tick.Stop()
	defer c.metrics.SetStorm(false) // The process may continue as a standby.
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

// checkStorm counts the unresponsive nodes, then reports and records any storm.
func (c *Controller) checkStorm(ctx context.Context) {
	seen := fencing.ClusterView{Now: c.clock.Now(), RegainedAt: c.regainedAt()}
	c.memory.Nodes.Refresh(seen.Now, c.memory.Renewals)
	c.prober.Neighbours.Count(c.memory.Nodes.NeighbourStates())
	seen.Nodes, seen.Domains = c.memory.Nodes.Counts()
	// Kubernetes marks nodes in passes, so a case's last decision may predate the pass that has started the storm.
	c.memory.Cases.AddHeld(&seen, seen.Nodes.Unnoticed > c.fleet.Budget().Limit(seen.Nodes.Nodes))
	var entries []fencing.Entry
	storm, unrecorded := c.storms.change(func(s fencing.Storm) (next fencing.Storm) {
		next, entries = s.Next(c.fleet.Budget(), seen)
		return next
	})
	c.metrics.SetStorm(storm.Active())
	c.health.Publish(func(r *health.Record) { r.StormSince = storm.Since })
	// The record precedes the alert, so that the next leader ends the alert if this one stops in between.
	if unrecorded {
		err := c.recordStorm(ctx, storm)
		if err == nil {
			c.storms.setRecorded(storm.Active())
		} else {
			c.retryLog.Warn("failed to record the storm state", zap.Error(err))
		}
	}
	for _, e := range entries {
		n := message.OfStorm(e).WithStormRemedy(storm.Remedy)
		n.Again = !c.storms.advise(seen.Confirmable) && storm.Remedy != ""
		c.reporter.Storm(n)
	}
}

// recordStorm writes the storm state to kube.StormLease.
func (c *Controller) recordStorm(ctx context.Context, s fencing.Storm) error {
	ctx, cancel := context.WithTimeout(ctx, kube.PatchDeadline)
	defer cancel()
	spec := coordinationv1.LeaseSpec{}
	if s.Active() {
		since := metav1.NewMicroTime(s.Since)
		now := metav1.NewMicroTime(c.clock.Now())
		spec.HolderIdentity = &c.election.Settings.Identity
		spec.AcquireTime = &since
		spec.RenewTime = &now
	}
	name := types.NamespacedName{Namespace: c.election.Settings.Namespace, Name: kube.StormLease}
	return term.ChangeLease(ctx, c.leases, name, func(l *coordinationv1.Lease) { l.Spec = spec })
}
