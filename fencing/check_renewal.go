package fencing

// checkRenewal requires the case's taint on a node that is still down, and a pod that the taint should have deleted (S4, S10).
func (k *checker) checkRenewal() {
	c, n := &k.c, &k.o.Node
	k.require(k.modeAllows(Confirm), "S5", "mode %s does not allow renewing the taint", k.p.Mode)
	k.require(n.Paused == "", "S5", "paused: %s", n.Paused)
	k.require(!n.HostsController, "S8", "the leader is running on this node")
	k.require(c.State == Tainted || c.State == Recovering, "S9", "the case is %s", c.State)
	k.require(n.Taint.Present && n.Taint.Case == c.Name, "S10", "the node does not have this case's taint")
	k.require(n.NotReady(), "S4", "the node's Ready condition is %s", n.Ready)
	k.require(!k.o.Lease.Exists || k.o.Lease.Late(k.o.Now, k.p.SuspectAfter), "S4", "%s", k.lastRenewal())
	k.require(n.BootID == c.boot(), "S11", "the node's boot ID is %q, but was %q", n.BootID, c.boot())
	k.require(!c.proofDoubted(), "S11", "the proof is in doubt: %s", c.Verdict.Message)
	overdue := false
	for _, tolerates := range k.o.Workloads.Undeleted {
		overdue = overdue || k.o.Now.Sub(c.Taint.AppliedAt) > tolerates
	}
	k.require(overdue, "S4", "every pod that must leave is terminating, or still tolerates the taint")
}
