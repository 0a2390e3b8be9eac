package fencing

import "time"

// Kubernetes evicts a tainted node's pods at a limited rate, and by name (k8s.io/kubernetes v1.37.2, pkg/controller/tainteviction).
// A stateful pod would wait in that queue, and an eviction that is still queued when the pod goes would delete its replacement.
// With Policy.Fast, nodefence therefore defers the eviction: it taints with NoSchedule, force-deletes the stateful pods, and only
// then changes the effect to NoExecute.

const (
	// DeleteStatefulWithin is how long after Deferral.Since the deletions of stateful pods must have ended.
	DeleteStatefulWithin = 3500 * time.Millisecond
	// evictionLag is how long the eviction controller's cache may take to drop a deleted pod.
	evictionLag = time.Second
	// ownersWithin is how long the deletions wait for the lookup of the pods' owners, which needs the pods.
	ownersWithin = time.Second
)

// defersEviction reports whether the taint that is about to be applied starts with NoSchedule.
func (d *decider) defersEviction() bool {
	if d.c.Taint.Effect != NoExecute || d.o.Workloads.Stateful == 0 {
		return false
	}
	return d.mayForceDelete()
}

// moveStatefulPods deletes the stateful pods under a deferred taint, and then completes the taint.
func (d *decider) moveStatefulPods() {
	if !d.mayCompleteTaint() {
		return
	}
	due := d.o.Deferral.endsAt()
	if !d.o.Now.Before(due) {
		d.actions = append(d.actions, Action{Kind: ActionCompleteTaint})
		d.wake(d.o.Now.Add(retryAction))
		return
	}
	d.wake(due)
	d.wake(d.o.Now.Add(retryAction))
	if d.deletesStatefulPods() {
		d.noteFast("nodefence is force-deleting the stateful pods on the tainted node, before Kubernetes evicts the other pods")
		d.actions = append(d.actions, Action{Kind: ActionForceDelete, Deferred: true})
	}
}

// endsAt returns when the effect must change to NoExecute.
func (f Deferral) endsAt() time.Time {
	limit := f.Since.Add(DeleteStatefulWithin)
	switch {
	case !f.DoneAt.IsZero():
		return earliest(f.DoneAt, limit).Add(evictionLag)
	case f.Refused:
		return f.Since
	}
	return limit.Add(evictionLag)
}

func (d *decider) deletesStatefulPods() bool {
	elapsed := d.o.Now.Sub(d.o.Deferral.Since)
	switch {
	case d.c.State != Tainted, d.o.Workloads.Stateful == 0:
		return false
	case d.o.Deferral.Refused, elapsed >= DeleteStatefulWithin:
		return false
	case d.c.Disruption.RecordedAt.IsZero() && elapsed < ownersWithin:
		return false
	}
	return d.mayForceDelete()
}

// mayCompleteTaint reports whether the case's taint is deferred, and nothing casts doubt on its proof (S4). It needs no current
// proof, because the one that permitted the taint also permitted NoExecute.
func (d *decider) mayCompleteTaint() bool {
	c, n := &d.c, &d.o.Node
	switch {
	case !n.Taint.Deferred, !d.ourTaint(), c.Taint.Effect != NoExecute:
		return false
	case c.State != Tainted && c.State != Recovering:
		return false
	case d.p.Mode == Observe, n.Paused != "":
		return false
	case d.newBoot():
		return c.Verdict.Kind.alive() || !c.proofDoubted()
	}
	renewed := !d.o.Lease.RenewedAt.Equal(c.LeaseRenewedAt) && d.o.Lease.SeenAt.After(c.Taint.AppliedAt)
	running := !n.NotReady() || n.Host || (renewed && d.leaseFresh())
	return !running && !c.proofDoubted()
}

// whyDeferred says why the taint still has the effect NoSchedule.
func (d *decider) whyDeferred() string {
	switch {
	case d.o.Node.Paused != "":
		return "the node is paused"
	case d.p.Mode == Observe:
		return "the group is in Observe mode"
	case !d.mayCompleteTaint():
		return "the machine may still be running"
	case d.o.ActionError != "":
		return "the change to NoExecute has failed: " + d.o.ActionError
	}
	return "nodefence has not changed it to NoExecute yet"
}
