package scenario

import (
	"cmp"

	"github.com/nodefence/nodefence/fencing"
)

// probePort simulates a probe of the kubelet's port. The host answers from the start of its kubelet until it hangs, resets
// or loses power. It refuses the connection, because only a stopped kubelet leaves a host that answers without heartbeats.
func (w *World) probePort(c *fencing.Case) {
	f := &w.ctl.port
	switch {
	case !c.ProbesPort(&w.policy):
	case w.sameBootRunning() && !w.machine.hung:
		f.NotSilent = "the host answers"
		f.VerifiedBootID, f.RefusedSince, f.RefusedAt = w.node.BootID, cmp.Or(f.RefusedSince, w.now), w.now
	default:
		f.NotRefused = "the host is silent"
		f.VerifiedBootID, f.SilentSince, f.SilentAt, f.Reference = w.node.BootID, cmp.Or(f.SilentSince, w.now), w.now, true
	}
}

// probeHost simulates the probes that can refute the Off of a server. A host that has been silent may have lost its address to
// another, so its refusals no longer count.
func (w *World) probeHost(c *fencing.Case, sources []fencing.Source) {
	if !c.ChecksHost(sources) {
		return
	}
	f := &w.ctl.port
	answers := w.sameBootRunning() && w.machine.power != fencing.Suspended && !w.machine.hung
	w.ctl.hostLeft = w.ctl.hostLeft || !answers
	was := f.Answering
	f.Answering = answers && (w.machine.alive || !w.ctl.hostLeft)
	if f.Answering {
		f.AnsweredAt = w.now
	}
	if f.Answering != was {
		w.reconcileSoon()
	}
}
