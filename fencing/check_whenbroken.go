package fencing

import "time"

// checkBrokenPowerOff requires every condition for powering off a NotReady node despite its heartbeats, without a request (S5).
func (k *checker) checkBrokenPowerOff() {
	n, h, now := &k.o.Node, &k.o.Health, k.o.Now
	k.require(k.p.PowerOffWhenBroken && k.p.Mode == Fence, "S5", "the kubelet sends heartbeats, and powerOff.whenBroken is not enabled in mode Fence")
	k.require(n.Ready == ReadyFalse, "S5", "the node's Ready condition is %s", n.Ready)
	k.require(!k.o.Lease.Late(now, k.p.SuspectAfter), "S5", "the heartbeats have stopped, so the machine may be restarting")
	k.require(n.BootID == k.c.BootID, "S5", "the node's boot ID is %q, but the case is for %q", n.BootID, k.c.BootID)

	needed := time.Minute + k.p.PowerOffAfter
	lasted := min(now.Sub(h.BrokenSince), now.Sub(h.RepairedAt), now.Sub(k.o.Cluster.RegainedAt))
	k.require(!h.BrokenSince.IsZero() && lasted >= needed, "S5", "the node alone has been seen NotReady for %s of the required %s", lasted, needed)
	k.require(h.ReadyBootID != "" && h.ReadyBootID == n.BootID, "S5", "this replica has not seen the node Ready in this boot")
	k.require(len(k.o.Workloads.Attachments) > 0 || len(h.Overdue) > 0, "S5", "the node has no attached volume or overdue pod")
	k.require(!n.Cordoned && !n.ShuttingDown, "S5", "the node is cordoned or shutting down")
	k.requireUntouched()
	k.require(h.OtherUnhealthy == "", "S5", "%s is unhealthy too", h.OtherUnhealthy)
	since := now.Sub(h.OtherPowerOffAt)
	k.require(since >= time.Hour, "S5", "another case began to power off a broken node %s ago", since)

	k.requireRoomForLive()
	k.requireNoDump()
	k.requireSeen()
}
