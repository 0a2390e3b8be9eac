package fencing

import (
	"cmp"
	"fmt"
	"time"
)

// With Policy.PowerOffWhenBroken, a node that sends heartbeats but stays NotReady is powered off (S5). Its machine is
// certainly running, so the fault must look like the machine's own. The budget, the quorum and the proof apply as usual.

// statusJitter extends the wait, so that it ends just after a status update instead of just before one. A kubelet updates its
// status every 10 seconds plus up to 4%, and a recovery shows no sooner.
const statusJitter = 5 * time.Second

// stepBroken powers off a broken node if every condition is met, and otherwise holds its case.
func (d *decider) stepBroken() {
	const inapplicable = "powerOff.whenBroken does not apply, because "
	own, others := d.whyNodeForbids(), d.whyClusterForbids()
	_, found, spent := d.powerOffSource()
	due := d.brokenWaitEnds(d.brokenSince())
	switch {
	case !d.p.PowerOffWhenBroken:
		d.holdBroken("powerOff.whenBroken is not enabled", whenStuck)
	case own != "":
		d.holdBroken(inapplicable+own, whenStuck)
	case others != "":
		d.holdBroken(inapplicable+others, d.urgencyOnceDue(whenStuck))
	case d.before(due):
		d.powerOffDue = due
		// Another node's trouble may have restarted the wait.
		d.holdBroken("powerOff.whenBroken applies from "+clock(due), d.urgencyOnceDue(afterEviction))
	case !d.stoppable() || (!found && (!spent || d.c.PowerOff.Attempts == 0)):
		u := whenStuck
		if d.brokenPowerOffImminent() {
			u = afterEviction
		}
		d.holdBroken(inapplicable+"no provider can power off the machine: "+d.c.Verdict.Message, u)
	case d.holdIfBlocked(), d.holdForStorm(), d.holdIfRejected():
	default:
		d.powerOffNow()
	}
}

// urgencyOnceDue returns immediately if only the rest of the cluster has prevented the power-off so far, and otherwise until.
func (d *decider) urgencyOnceDue(until urgency) urgency {
	h := &d.o.Health
	due := latest(h.BrokenSince, d.o.Cluster.RegainedAt).Add(brokenAfter + d.p.PowerOffAfter)
	possible := latest(d.brokenWaitEnds(h.BrokenSince), d.nextBrokenPowerOff())
	imminent := !h.LastUnhealthy.Ongoing && possible.Sub(d.o.Now) <= 2*d.p.HoldAfter // The failover would overtake a page.
	if d.before(due) || imminent {
		return until
	}
	return immediately
}

// whyNodeForbids returns the first condition on the node itself that is not met, apart from the wait, or "".
func (d *decider) whyNodeForbids() string {
	switch n, h := &d.o.Node, &d.o.Health; {
	case !d.p.PowerOffWhenBroken || d.p.Mode != Fence:
		return "the group's mode is " + d.p.Mode.String()
	case d.c.Live && n.Ready == ReadyTrue:
		return cmp.Or(d.whyReadyForbids(), d.whyReserved())
	case !d.c.Live || n.Ready != ReadyFalse || h.BrokenSince.IsZero():
		return "the kubelet does not report NotReady"
	case n.BootID == "" || h.ReadyBootID != n.BootID:
		return "this replica has not seen the node Ready since its machine booted"
	case len(d.o.Workloads.Attachments)+len(h.Overdue) == 0:
		return "the node has no attached volume or overdue pod"
	}
	return d.whyReserved()
}

// whyReserved returns what shows that someone is working on the node, or "".
func (d *decider) whyReserved() string {
	switch n := &d.o.Node; {
	case n.Cordoned:
		return "the node is cordoned"
	case n.Paused != "":
		return "the node is paused"
	case n.ShuttingDown:
		return "the node is shutting down"
	}
	if claimed, _ := d.claimedBy(); claimed != "" {
		return "the node is claimed: " + claimed
	}
	return ""
}

// whyClusterForbids returns the first condition on the other nodes and cases that is not met, or "".
func (d *decider) whyClusterForbids() string {
	switch other, next := d.o.Health.LastUnhealthy, d.nextBrokenPowerOff(); {
	case other.Ongoing:
		return fmt.Sprintf("%s is unhealthy too (%d of %d nodes are NotReady)", other.Node, d.o.Cluster.NotReady, d.o.Cluster.Nodes)
	case d.before(next):
		return "it led to a power-off less than 1 hour ago, and allows no other before " + clock(next)
	}
	return ""
}

// whenBrokenApplies reports whether every condition is met, apart from the wait.
func (d *decider) whenBrokenApplies() bool {
	return d.whyNodeForbids() == "" && d.whyClusterForbids() == ""
}

// brokenWaitEnds returns when a node that broke at since will have been the only unhealthy one for long enough. Whatever ended
// another node's trouble may reach this node next. The wait also starts again after an API server outage, which can hide a recovery.
func (d *decider) brokenWaitEnds(since time.Time) time.Time {
	return latest(since, latest(d.o.Health.LastUnhealthy.EndedAt, d.o.Cluster.RegainedAt)).Add(brokenAfter + d.p.PowerOffAfter)
}

// brokenPowerOffDue reports whether every condition is met.
func (d *decider) brokenPowerOffDue() bool {
	return d.whenBrokenApplies() && d.reached(d.brokenWaitEnds(d.brokenSince()))
}

// brokenPowerOffImminent reports whether only the wait, or a brief fault of the provider, delays the power-off.
func (d *decider) brokenPowerOffImminent() bool {
	return d.whenBrokenApplies() && d.before(d.brokenWaitEnds(d.brokenSince()).Add(2*d.p.HoldAfter))
}

// stoppingBroken reports whether the case has intended such a power-off, and the kubelet still sends heartbeats.
func (d *decider) stoppingBroken() bool { return d.c.Live && !d.c.BrokenPowerOffAt.IsZero() }

// awaitsBrokenStop reports whether those heartbeats are no reason to close the case. After a recovery, the case still waits for
// the command's result, because the provider may have accepted it.
func (d *decider) awaitsBrokenStop() bool {
	mayStop := d.c.PowerOff.Failure.Kind == NoFailure
	return d.stoppingBroken() && (d.o.Node.Ready == ReadyFalse || d.brokenButReady() || mayStop)
}
