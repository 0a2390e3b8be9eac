package fencing

// The fast lane (Policy.Fast): what Kubernetes does by itself with a silent node after a
// while is done at once, with the same proof and the same last look. Kubernetes waits only
// because it cannot know whether the machine is off.

// callNotReady has the Ready condition of a node set to Unknown whose machine is proved
// off: the control plane does that when its own grace period is over.
func (d *decider) markNotReady() {
	n := d.o.Node
	if !d.p.Fast || n.Ready != ReadyTrue || n.Taint.Present || d.c.Verdict.Kind != VerdictOff || d.leaseFresh() || d.modeNow() == Observe {
		return
	}
	if d.staleView() != "" || d.leftAlone() || n.BootID != d.c.BootID || !d.fencingRequested() && d.o.Workloads.NothingToMove() {
		return
	}
	d.noteFast("the machine is proved off, so nodefence is marking the node NotReady")
	d.actions = append(d.actions, Action{Kind: ActionNotReady})
	d.wake(d.o.Now.Add(d.p.ReadInterval))
}

// forceDelete has the pods deleted at once that are being deleted and have a grace period
// left: no kubelet will end them, and podgc looks every 20 s.
func (d *decider) forceDelete() {
	n := d.o.Node
	if !d.p.Fast || d.p.Mode == Observe || d.o.Workloads.Lingering == 0 || !n.NotReady() || n.BootID != d.c.boot() {
		return
	}
	if d.leftAlone() || d.verdictForDeletion().Kind != VerdictOff {
		return
	}
	d.noteFast("nodefence is force-deleting the terminating pods on the tainted node")
	d.actions = append(d.actions, Action{Kind: ActionForceDelete})
}

// leftAlone tells whether somebody asks to leave the node alone, or its kubelet was never
// heard. The case is held for that when the node is not Ready, and not before.
func (d *decider) leftAlone() bool {
	n := d.o.Node
	l := d.o.Lease
	claimed, _ := d.claimedBy()
	others := (claimed != "" || n.Cordoned && d.p.HoldCordoned) && !d.c.forced(d.o)
	return others || n.Paused != "" || n.Host || !l.Exists || l.RenewedAt.IsZero()
}

func (d *decider) noteFast(message string) { d.noteOnce(ReasonFastLane, message) }
