package fencing

import (
	"cmp"
	"fmt"
	"time"
)

// A worker that stays down after its failover can wait for working hours. A control plane member cannot, if the next failure or
// reboot would stop etcd, and nodefence with it (S14).

// memberReturnsWithin is longer than a reboot or an upgrade of a control plane node.
const memberReturnsWithin = 30 * time.Minute

// trackMember updates Case.MemberDownSince. A return that is too brief to end the taint does not restart the time.
func (d *decider) trackMember() {
	c, n := &d.c, &d.o.Node
	switch {
	case !n.ControlPlane, !n.NotReady() && !c.Taint.on(), n.Paused != "":
		c.MemberDownSince = time.Time{}
	case !c.MemberDownSince.IsZero(), !n.NotReady():
	case c.OpenedAt.Equal(d.o.Now):
		c.MemberDownSince = cmp.Or(d.o.Health.MemberDownSince, d.o.Health.BrokenSince, d.o.Now)
	default:
		c.MemberDownSince = d.o.Now
	}
}

// hasMargin reports whether the other members would keep the quorum after one more loss, or the node is no member.
func (q QuorumFacts) hasMargin() bool { return q.WithoutEtcd || 2*(q.HealthyMembers-1) > q.Members }

// memberBroken reports whether a control plane node that sends heartbeats needs a case, because it stays NotReady.
func (d *decider) memberBroken() bool {
	n := &d.o.Node
	wait := returnsWithin
	if since := d.o.Health.MemberDownSince; !since.IsZero() && d.lasted(since, memberReturnsWithin) {
		wait = brokenAfter
	}
	lasts := d.c.Live || d.brokenFor(wait)
	return n.ControlPlane && n.Ready == ReadyFalse && lasts && !d.o.Quorum.hasMargin()
}

// quorumRisk describes the danger from a member that has been down for too long, or returns "".
func (d *decider) quorumRisk() string {
	since, q := d.c.MemberDownSince, d.o.Quorum
	if since.IsZero() || !d.o.Node.NotReady() || q.Members == 0 || q.hasMargin() {
		return ""
	}
	if d.within(since, memberReturnsWithin) {
		return ""
	}
	return fmt.Sprintf("%d of %d etcd members are healthy, and this one has been down since %s", q.HealthyMembers, q.Members, clock(since))
}

// watchQuorum holds a case that nothing else blocks. holdAt replaces the holds that reach no pager.
func (d *decider) watchQuorum() {
	switch risk := d.quorumRisk(); {
	case risk == "", d.blocker != "", !d.c.Open():
	case d.whyStaleView() != "", d.pageOpen(): // The other members may only look unhealthy, or on-call already knows.
		d.keepHold(ReasonQuorumAtRisk)
	default:
		d.holdAt(rankStep, ReasonQuorumAtRisk, risk)
	}
}
