package fencing

import "time"

// checkBrokenPowerOff requires every condition for powering off a broken node despite its heartbeats, without a request (S5).
func (k *checker) checkBrokenPowerOff() {
	n, h, now := &k.o.Node, &k.o.Health, k.o.Now
	k.require(k.p.PowerOffWhenBroken && k.p.Mode == Fence, "S5", "the kubelet sends heartbeats, and powerOff.whenBroken is not enabled in mode Fence")
	k.require(!k.o.Lease.Late(now, k.p.SuspectAfter), "S5", "the heartbeats have stopped, so the machine may be restarting")
	k.require(n.BootID == k.c.BootID, "S5", "the node's boot ID is %q, but the case is for %q", n.BootID, k.c.BootID)

	needed := time.Minute + k.p.PowerOffAfter
	if n.Ready == ReadyTrue {
		k.requireStuckUnderCordon(needed)
	} else {
		k.require(n.Ready == ReadyFalse, "S5", "the node's Ready condition is %s", n.Ready)
		lasted := min(now.Sub(h.BrokenSince), k.aloneFor())
		k.require(!h.BrokenSince.IsZero() && lasted >= needed, "S5", "the node alone has been seen NotReady for %s of the required %s", lasted, needed)
		k.require(len(k.o.Workloads.Attachments) > 0 || len(h.Overdue) > 0, "S5", "the node has no attached volume or overdue pod")
	}
	k.require(h.ReadyBootID != "" && h.ReadyBootID == n.BootID, "S5", "this replica has not seen the node Ready in this boot")
	k.require(!n.Cordoned && !n.ShuttingDown, "S5", "the node is cordoned or shutting down")
	k.requireUntouched()
	k.require(k.inLastHour(h.BrokenPowerOffs) == 0, "S5", "another case began to power off a broken node less than 1 hour ago")

	k.requireRoomForLive()
	k.requireNoDump()
	k.requireSeenWithPower()
}

// requireStuckUnderCordon requires that one pod has been stuck for that long on a node that nodefence has cordoned as degraded.
// Neither the pod nor the cordon is enough alone.
func (k *checker) requireStuckUnderCordon(needed time.Duration) {
	h, now := &k.o.Health, k.o.Now
	k.require(k.p.PowerOffWhenDegraded, "S5", "the node is Ready, and illness.powerOff is not enabled")
	k.require(k.o.Node.OwnCordon && !h.CordonedSince.IsZero(), "S5", "the node is Ready, and nodefence has not cordoned it")
	var stuck time.Duration
	for _, p := range h.Stopping {
		if !p.GraceEnd.IsZero() {
			stuck = max(stuck, now.Sub(p.GraceEnd)-time.Minute)
		}
	}
	stuck = min(stuck, now.Sub(h.CordonedSince), k.aloneFor())
	k.require(stuck >= needed, "S5", "a pod has been seen stuck on this cordoned node alone for %s of the required %s", stuck, needed)
}

// aloneFor returns how long all other nodes have been seen healthy.
func (k *checker) aloneFor() time.Duration {
	other := k.o.Health.LastUnhealthy
	if other.Ongoing {
		return 0
	}
	return min(k.o.Now.Sub(other.EndedAt), k.o.Now.Sub(k.o.Cluster.RegainedAt))
}

// kubeletDead reports whether a host that answers without a kubelet counts as broken, and so needs no time to boot (S5). The
// caller rules out a pause, a claim and a current crash dump.
func (k *checker) kubeletDead() bool {
	c, n, port := &k.c, &k.o.Node, &k.o.Port
	enabled := k.p.PowerOffWhenSilent && k.p.PowerOffWhenBroken && k.p.Mode == Fence
	refused := c.Boot.NotBroken == "" && port.NotRefused == "" && k.probedThroughout(port.RefusedSince, port.RefusedAt)
	announced := n.Cordoned || n.ShuttingDown || c.Boot.Drained || !c.ShutdownAt.IsZero()
	restarted := !c.RestartedAt.IsZero() || k.resetChanged() || !k.lastStart().IsZero()
	hasOtherExplanation := announced || restarted || !k.uninterrupted()
	if !enabled || !refused || hasOtherExplanation {
		return false
	}
	waited := min(k.o.Lease.Age(k.o.Now), k.aloneFor()) >= time.Minute+k.p.PowerOffAfter
	counted := c.BrokenPowerOffAt.Equal(c.PowerOff.IntendedAt)
	return waited && counted && k.inLastHour(k.o.Health.BrokenPowerOffs) == 0
}
