package controller

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/detectors"
	"github.com/nodefence/nodefence/fencing"
)

// reconcile is one turn of the loop for one node. It returns when the node is to be looked at again.
func (c *Controller) reconcile(ctx context.Context, node string) (next time.Time, err error) {
	seen, skip := c.observe(ctx, node)
	if skip != "" {
		c.detectors.Tell(node, func() detectors.Outcome { return detectors.Refused(c.kube.Exists(node), skip) })
		return time.Time{}, c.requests.Refuse(ctx, seen.pending, skip)
	}
	dec := c.decide(seen)
	if err := c.store(ctx, seen, &dec); err != nil {
		return time.Time{}, err
	}
	next, err = c.act(ctx, seen, dec)
	c.detectors.Tell(node, func() detectors.Outcome { return detectors.Of(seen.assignment.Policy, dec.Case, seen.Observation) })
	c.storeWorkloads(ctx, node)
	return next, err
}

// decide has package fencing decide, and nobody else meanwhile: two nodes must not both take the budget's last place.
func (c *Controller) decide(seen *observed) fencing.Decision {
	node := seen.Node.Name
	dec := c.memory.Cases.Decide(node, seen.Now, func(inAction []string) fencing.Decision {
		c.countInAction(&seen.Observation, inAction)
		seen.Cluster.Waiting = c.memory.Line.Others(node, seen.Now)
		dec := fencing.Decide(seen.assignment.Policy, seen.kase, seen.Observation)
		c.memory.Line.Set(node, dec)
		return dec
	})
	c.latency.Decided(node, dec)
	return dec
}

// worker takes nodes from the queue until it is shut down.
func (c *Controller) worker(ctx context.Context) {
	for {
		node, shutdown := c.queue.Get()
		if shutdown {
			return
		}
		// A turn needs a large stack. That of its own goroutine goes with it; hundreds of workers would each keep one.
		var running sync.WaitGroup
		running.Go(func() { c.process(ctx, node) })
		running.Wait()
		c.queue.Done(node)
	}
}

func (c *Controller) process(ctx context.Context, node string) {
	if ctx.Err() != nil {
		return
	}
	defer c.latency.Turned(node)
	ctx, cancel := context.WithTimeout(ctx, reconcileTimeout)
	defer cancel()
	next, err := c.reconcile(ctx, node)
	if errors.Is(err, errNoSlot) {
		return // it is woken when there is one
	}
	c.slots.Leave(node)
	if err != nil {
		c.metrics.TurnErrors.Inc()
		c.latency.Refused(node)
		c.retryLog.Warn("reconcile failed; retrying", zap.String("node", node), zap.Error(err))
		c.queue.AddRateLimited(node)
		return
	}
	c.queue.Forget(node)
	if !next.IsZero() {
		c.queue.AddAfter(node, max(0, next.Sub(c.clock.Now())))
	}
}

// turnTimeout bounds one turn: a few calls to the API server. Machines are asked
// beside it.
const reconcileTimeout = 20 * time.Second
