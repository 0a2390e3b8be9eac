package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// leaseFeed brings what the API server says of the nodes' Leases to the leaseWatch. It is what a
// watch writes to, without an informer between: in a large cluster there are hundreds of renewals
// a second, and of each only its time is of use.
type leaseFeed struct {
	c      *Controller
	from   typedcoordinationv1.LeasesGetter
	synced atomic.Bool
}

// HasSynced tells whether all Leases have been listed.
func (f *leaseFeed) HasSynced() bool { return f.synced.Load() }

// run watches until ctx ends.
func (f *leaseFeed) run(ctx context.Context) {
	leases := f.from.Leases(corev1.NamespaceNodeLease)
	cache.NewReflectorWithOptions(kube.ListWatch(f.c.kube.Client, leases), &coordinationv1.Lease{}, f, cache.ReflectorOptions{}).RunWithContext(ctx)
}

// Add takes in a Lease that is new.
func (f *leaseFeed) Add(o any) error { return f.Update(o) }

// Update takes in a renewal.
func (f *leaseFeed) Update(o any) error {
	l, ok := o.(*coordinationv1.Lease)
	if !ok {
		return fmt.Errorf("the node Lease watch returned an unexpected %T", o)
	}
	if facts := kube.LeaseFacts(l); facts.Exists {
		f.c.leaseChanged(l.Name, facts)
	} else {
		f.c.leaseGone(l.Name) // one that was never renewed says nothing
	}
	return nil
}

// Delete takes in that a Lease is gone.
func (f *leaseFeed) Delete(o any) error {
	l, ok := o.(*coordinationv1.Lease)
	if !ok {
		return fmt.Errorf("the node Lease watch returned an unexpected %T", o)
	}
	f.c.leaseGone(l.Name)
	return nil
}

// Replace takes in a new list of all.
func (f *leaseFeed) Replace(all []any, _ string) error {
	there := make(map[string]bool, len(all))
	for _, o := range all {
		if err := f.Update(o); err != nil {
			return err
		}
		there[o.(*coordinationv1.Lease).Name] = true
	}
	for _, node := range f.c.memory.Renewals.Others(there) {
		f.c.leaseGone(node)
	}
	f.synced.Store(true)
	return nil
}

// Resync has nothing to do: nobody wants to be told again.
func (f *leaseFeed) Resync() error { return nil }

// leaseChanged notes the renewal. It wakes the node's decision only when a case
// is open or none was ever considered: a healthy node's next look is already
// planned, and comes to nothing when the Lease was renewed in time.
func (c *Controller) leaseChanged(node string, l fencing.LeaseFacts) {
	c.memory.Renewals.Observe(node, l, c.clock.Now())
	if kase, _ := c.memory.Cases.Get(node); kase.Open() || !c.memory.Planned.Has(node) {
		c.queue.Add(node)
	}
}

func (c *Controller) leaseGone(node string) {
	_, there, err := c.kube.Nodes.GetStore().GetByKey(node)
	c.memory.Renewals.Gone(node, there || err != nil)
	c.queue.Add(node)
}

// watchLeases has the nodes decided about whose Lease is late, until ctx ends.
func (c *Controller) enqueueLateLeases(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.memory.Renewals.Sooner:
		case <-timer.C:
		}
		nodes, next := c.memory.Renewals.Overdue(c.clock.Now())
		for _, node := range nodes {
			c.queue.Add(node)
		}
		timer.Stop()
		if !next.IsZero() {
			timer.Reset(next.Sub(c.clock.Now()))
		}
	}
}
