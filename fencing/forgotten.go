package fencing

// What nodefence may not touch, and nobody would notice, people are told of (S14): somebody else's taint
// on a node that is well, and a pod that no taint moves from a node that is dead.

// othersTaint tells whether a healthy node carries an out-of-service taint that is not ours. Whoever set it
// may be about to remove it.
func (d *decider) othersTaint() bool {
	return d.o.Node.Ready == ReadyTrue && d.leaseFresh() && d.o.Node.Taint.Present && !d.ourTaint()
}

// holdOthersTaint tells people of such a taint that stays: each volume is detached from the node by force.
func (d *decider) holdOthersTaint() {
	if due := d.c.ReadySince.Add(d.p.MaxWait); d.o.Now.Before(due) {
		d.wake(due)
		return
	}
	d.hold(ReasonForeignTaint, "the node is Ready, but has an out-of-service taint that nodefence did not apply: its volumes are force-detached, and only pods that tolerate the taint can run there")
}

// holdKept tells people of pods that tolerate the taint and keep their volumes on the silent node.
func (d *decider) holdKept() {
	d.hold(ReasonVolumeKept, listing("pods that tolerate the taint and keep their volumes on the node", d.o.Workloads.Kept))
}

// watchKept does so once everything else has left the tainted node.
func (d *decider) watchKept() {
	left := !d.c.Taint.EvacuatedAt.IsZero()
	switch kept := left && len(d.o.Workloads.Kept) > 0; {
	case kept && !d.c.Held():
		d.holdKept()
	case !kept && d.c.Hold.Reason == ReasonVolumeKept:
		d.release()
	}
}
