package fencing

import (
	"slices"
	"time"
)

// A server whose host answers on its kubelet's port is running, whatever its BMC or outlet reports (S2). The controller decides
// which responses come from the node's own host. A host that does not answer proves nothing.

// ChecksHost reports whether the kubelet's port should be probed, because an answer would refute an Off or a manual
// confirmation. The probes begin with the failure, so that they see whether the host leaves its address.
func (c *Case) ChecksHost(sources []Source) bool {
	untainted := c.State == Suspected || c.State == PoweringOffMachine || c.State == Tainting
	return untainted && (!c.Live || c.readsOff()) && slices.ContainsFunc(sources, Source.Physical)
}

// hostAnsweredAfter reports whether a server's host has answered a probe that began after t.
func (o *Observation) hostAnsweredAfter(t time.Time) bool {
	return o.Port.AnsweredAt.After(t) && slices.ContainsFunc(o.Sources, Source.Physical)
}

// hostAnswers reports whether a server's host has answered the latest probe.
func (o *Observation) hostAnswers() bool {
	return o.Port.Answering && o.hostAnsweredAfter(o.Now.Add(-answerLasts))
}

// hostRefutes reports whether the host has answered during the path's streak.
func (ph *PathHistory) hostRefutes(o *Observation, s Source) bool {
	return s.Physical() && ph.Streak.Count > 0 && o.Port.AnsweredAt.After(ph.Streak.First)
}

// watchHost keeps the probes of an answering host going, even if the readings have backed off. The controller probes after each
// decision.
func (d *decider) watchHost() {
	if d.o.hostAnswers() && d.c.ChecksHost(d.o.Sources) {
		d.requeueAt(d.o.Now.Add(d.p.ReadInterval))
	}
}
