package fencing

// checkNotReady requires the same as a taint, except that a late Lease replaces the NotReady
// condition (S4).
func (k *checker) checkNotReady() {
	n := k.o.Node
	k.require(k.p.Fast && k.modeAllows(Confirm), "S5", "the group's settings do not allow marking the node NotReady")
	k.require(k.c.State == Suspected, "S9", "the case is %s", k.c.State)
	k.require(n.Ready == ReadyTrue, "S4", "the node's Ready condition is %s", n.Ready)
	k.requireUntouched()
	k.require(k.o.Lease.Late(k.o.Now, k.p.SuspectAfter), "S4", "%s", k.lastRenewal())
	k.requireCurrentView()
	k.require(!n.Taint.Present, "S10", "the node already has an out-of-service taint")
	k.require(n.BootID == k.c.BootID, "S11", "the node's boot ID is %q, but the case is for %q", n.BootID, k.c.BootID)
	if !k.confirmedOff() {
		k.requireOffOrBootEnded()
	}
}

// checkForceDelete requires the case's taint, which lets Kubernetes delete the pods too, and a
// current proof. Before the taint, it requires the stored intent and everything that the taint does.
func (k *checker) checkForceDelete() {
	n := k.o.Node
	k.require(k.p.Fast && k.p.Mode != Observe, "S5", "the group's settings do not allow force-deleting pods")
	intended := k.c.State == Tainting && k.c.Taint.Effect == NoExecute && k.c.deletesBeforeTaint()
	k.require(k.c.State == Tainted || intended, "S9", "the case is %s", k.c.State)
	if intended && !n.Taint.Present {
		k.checkTaint()
	} else {
		k.require(n.Taint.Present && n.Taint.Case == k.c.Name, "S10", "the taint does not belong to this case (it is marked %q)", n.Taint.Case)
	}
	k.requireUnresponsive()
	k.require(n.BootID == k.c.boot(), "S11", "the node's boot ID is %q, but was %q", n.BootID, k.c.boot())
	if !k.confirmedOff() && (intended || !k.taintConfirmed()) {
		k.requireProof()
	}
}

// checkCompleteTaint requires the case's deferred taint, and no sign that the boot that was proved off is still running (S4, S11).
// A later boot must be sending heartbeats.
func (k *checker) checkCompleteTaint() {
	c, n, l := &k.c, &k.o.Node, &k.o.Lease
	k.require(k.p.Mode != Observe, "S5", "mode %s does not allow changing the taint's effect", k.p.Mode)
	k.require(n.Paused == "", "S5", "paused: %s", n.Paused)
	k.require(c.State == Tainted || c.State == Recovering, "S9", "the case is %s", c.State)
	k.require(n.Taint.Present && n.Taint.Case == c.Name, "S10", "the node does not have this case's taint")
	k.require(n.Taint.Deferred && c.Taint.Effect == NoExecute, "S10", "the taint already has its configured effect")
	rebooted := c.boot() != "" && n.BootID != "" && n.BootID != c.boot()
	k.require(!c.proofDoubted() || (rebooted && c.Verdict.Kind.alive()), "S11", "the proof is in doubt: %s", c.Verdict.Message)
	if rebooted {
		k.require(n.Ready == ReadyTrue || n.Ready == ReadyFalse, "S4", "the node has rebooted since the proof, and its Ready condition is %s", n.Ready)
		renewing := l.Exists && !l.mayBeOld(k.o.Now) && !l.Late(k.o.Now, k.p.SuspectAfter)
		k.require(renewing, "S4", "the node has rebooted since the proof, and %s", k.lastRenewal())
		return
	}
	k.require(n.NotReady(), "S11", "the node's Ready condition is %s, and it has not rebooted", n.Ready)
	k.require(!n.HostsController, "S8", "the leader is running on this node")
	renewed := l.Exists && l.SeenAt.After(c.Taint.AppliedAt) && !l.RenewedAt.Equal(c.LeaseRenewedAt)
	k.require(!renewed || l.Late(k.o.Now, k.p.SuspectAfter), "S11", "%s", k.lastRenewal())
}
