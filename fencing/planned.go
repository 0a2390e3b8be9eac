package fencing

// NothingToMove tells whether nothing on the node would be helped by a taint: every
// pod that it makes leave belongs to a DaemonSet or has finished, and no volume has to
// be detached. Lists that could not be made are no emptiness.
func (w Workloads) NothingToMove() bool {
	return w.Known && len(w.Attachments) == 0 && w.Idle == len(w.Leaving)
}

// Parked tells whether the node was cordoned and emptied before anybody called it not Ready,
// as for an upgrade: its silence is no sign of a broken network (S6).
func (o *Observation) Parked() bool { return o.Node.Cordoned && o.Workloads.NothingToMove() }

// nothingToMove holds the case of a silent node that hosts nothing that has to move:
// one that was drained, or whose pods left in a graceful shutdown. Whatever its
// machine does, a taint or a power-off would gain nothing. The case goes on when a
// pod or a volume turns up.
func (d *decider) nothingToMove() bool {
	if !d.o.Workloads.NothingToMove() {
		return false
	}
	if len(d.o.Workloads.Kept) > 0 {
		d.holdKept()
		return true
	}
	if d.p.TaintEffect == NoSchedule {
		d.hold(ReasonNothingLeaving, "the taint's effect is NoSchedule, and no pod on the node is being deleted; "+listing("pods that stay", d.o.Workloads.Staying))
		return true
	}
	message := "nothing on the node needs to fail over: no volume is attached, and every pod tolerates the taint, has finished or belongs to a DaemonSet"
	switch n := d.o.Node; {
	case !d.c.ShutdownAt.IsZero() && n.Cordoned:
		message += "; it was cordoned, and its kubelet announced a shutdown"
	case !d.c.ShutdownAt.IsZero():
		message += "; its kubelet announced a shutdown"
	case n.Cordoned:
		message += "; it is cordoned"
	}
	d.hold(ReasonNothingToMove, message)
	return true
}

// noteShutdown records once that the kubelet has announced a graceful shutdown. The
// control plane overwrites that word when it calls the node Unknown.
func (d *decider) noteShutdown() {
	if d.o.Node.ShuttingDown && d.c.ShutdownAt.IsZero() {
		d.c.ShutdownAt = d.o.Now
		d.note(Info, ReasonShutdownAnnounced, "the kubelet reports that the node is shutting down")
	}
}

// quiet tells whether a hold is told once and not again: nothing is wrong with it.
func (h Hold) quiet() bool {
	switch h.Reason {
	case ReasonNothingToMove, ReasonNothingLeaving, ReasonCrashDump:
		return true
	}
	return false
}
