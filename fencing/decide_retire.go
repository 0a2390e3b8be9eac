package fencing

import (
	"fmt"
	"time"
)

// untaintAsked takes the taint off because a person wants it gone (S10).
func (d *decider) untaintAsked() bool {
	r, asked := d.c.releaseRequest(d.o)
	if asked {
		d.intendUntaint(Warning, ReasonUntaintIntended, r.describe())
	}
	return asked
}

// released gives the word of a person who wants this taint gone: from a node that is Ready, or
// by force, whatever the node does.
func (c Case) releaseRequest(o Observation) (Granted, bool) {
	r, asked := c.granted(RequestRelease)
	return r, asked && !r.Void && r.GrantedAt.After(c.Taint.IntendedAt) && (r.Force || o.Node.Ready == ReadyTrue)
}

// releasedByForce tells whether a person wants the taint gone whatever the node does.
func (c Case) releasedByForce() bool {
	r, asked := c.granted(RequestRelease)
	return asked && r.Force && !r.Void
}

// retired gives the word of a person that the machine will not come back. It counts for
// as long as the kubelet does not speak.
func (d *decider) retired() (Granted, bool) {
	r, retired := d.c.granted(RequestRetire)
	return r, retired && !r.Void && r.LeaseRenewedAt.Equal(d.o.Lease.RenewedAt)
}

// deletionDue tells whether the Node is to be deleted once that is safe: a person has
// retired it, or the policy's time is up.
func (d *decider) deletionDue() bool {
	if d.p.Mode == Observe {
		return false
	}
	if _, retired := d.retired(); retired {
		return true
	}
	t := d.c.Taint
	// Of the control plane only a person may delete one: its member of etcd has to be
	// removed, too, or the others are counted wrongly from then on (S7).
	return !d.o.Node.ControlPlane && d.p.DeleteNodeAfter > 0 && !t.EvacuatedAt.IsZero() && !d.o.Now.Before(t.EvacuatedAt.Add(d.p.DeleteNodeAfter))
}

// considerDeletion deletes the Node of a machine that is off for good, once nothing
// on it needs the Node any more (S15). Kubernetes takes a deleted Node's pods for gone,
// whatever its machine does: so off has to be proved again, as before the taint. It
// tells whether the deletion is under way, or held.
func (d *decider) considerDeletion() bool {
	if !d.deletionDue() {
		if d.p.DeleteNodeAfter > 0 && !d.o.Node.ControlPlane {
			d.wake(d.c.Taint.EvacuatedAt.Add(d.p.DeleteNodeAfter))
		}
		return false
	}
	if !d.o.Workloads.Gone() || !d.o.Node.NotReady() {
		return false
	}
	if v := d.verdictForDeletion(); v.Kind != VerdictOff {
		return d.holdDeletion(v.Message)
	}
	if d.o.Node.BootID != d.c.boot() {
		return d.holdDeletion("a boot ID is missing, so nodefence cannot tell whether the node has rebooted")
	}
	if d.blocked() {
		return true
	}
	if d.c.Hold.Reason == ReasonRetireWaits {
		d.clearHold()
	}
	if d.c.DeletionIntendedAt.IsZero() {
		d.c.DeletionIntendedAt = d.o.Now
		why := fmt.Sprintf("the machine has been off, with no workloads left on the node, for %s", d.o.Now.Sub(d.c.Taint.EvacuatedAt).Round(time.Second))
		if r, retired := d.retired(); retired {
			why = r.describe()
		}
		d.note(Warning, ReasonDeletionIntended, why)
	}
	d.actions = append(d.actions, Action{Kind: ActionDeleteNode})
	d.wake(d.o.Now.Add(retryAction))
	d.holdIfStuck(d.c.DeletionIntendedAt, d.c.DeletionIntendedAt, "to delete the Node")
	return true
}

// verdictAnew judges the evidence as if the node were not tainted yet: what was proved
// then is no proof for now. It is for what deletes, so only the kinds of proof count that permit that (S15).
func (d *decider) verdictForDeletion() Verdict {
	untainted := d.c
	untainted.State = Suspected
	return untainted.judgeBy(d.p, d.o, func(r proofRules) bool { return r.permitsDeletion })
}

// holdDeletion tells people when a Node that they have retired cannot be deleted, because
// its machine is not proved off; after the time that a proof takes.
func (d *decider) holdDeletion(why string) bool {
	r, retired := d.retired()
	if !retired {
		return false
	}
	due := latest(r.GrantedAt, d.c.Taint.EvacuatedAt).Add(d.p.HoldAfter + 2*d.longestWindow())
	if d.o.Now.Before(due) {
		d.wake(due)
		return false
	}
	d.hold(ReasonRetireWaits, "the Node is due for deletion, but its machine is not proved off: "+why)
	return true
}
