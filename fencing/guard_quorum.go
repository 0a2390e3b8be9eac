package fencing

import "fmt"

// whyQuorumAtRisk returns why a power-off would endanger the control plane (S7), or "". The node's own etcd
// member is not counted as healthy, because it may be hung.
func (d *decider) whyQuorumAtRisk() string {
	if !d.o.Node.ControlPlane || d.c.forced(d.o) {
		return ""
	}
	q := d.o.Quorum
	// The etcd of a silent host cannot vote, so the power-off takes nothing from the quorum, unless it interrupts a boot.
	if d.portSilent() && d.c.RestartedAt.IsZero() {
		q.Announced = 0
	}
	return q.WhyAtRisk()
}

// WhyAtRisk returns why the control plane cannot lose the machine (S7), or "".
func (q QuorumFacts) WhyAtRisk() string {
	switch {
	case q.Members == 0:
		return "this is a control plane node, and the other control plane members are unknown"
	case q.Busy != "":
		return "this is a control plane node, and another one, " + q.Busy + ", is unhealthy or being fenced; nodefence never takes down two at a time"
	case q.APIServers == 0:
		return "the machine runs the only API server that is known to be healthy"
	case 2*q.HealthyMembers <= q.Members:
		return fmt.Sprintf("this is a control plane node, and without it only %d of %d etcd members are healthy, which is not a quorum", q.HealthyMembers, q.Members)
	case 2*(q.HealthyMembers-q.Announced) <= q.Members:
		return "this is a control plane node whose etcd may still vote, and work is announced on another one, " + q.AnnouncedOn + "; together they could cost the quorum"
	}
	return ""
}
