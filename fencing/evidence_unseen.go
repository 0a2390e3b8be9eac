package fencing

// After a restore of etcd, a node's Lease, pause, watchdog record and address are those of the backup. A node whose kubelet stays
// stopped then seems to have failed long ago, although nobody saw that. A long blackout looks the same. Such a failure permits no
// automatic power-off, watchdog proof or storage fence (S4).

// failedUnseen reports whether neither this process nor Kubernetes saw the node fail. The rule has no effect under nodefence's own
// taint, because that rests on a proof or a confirmation.
func (o *Observation) failedUnseen() bool {
	noticed := o.Now
	if o.Node.Ready == ReadyUnknown {
		noticed = o.Node.UnknownSince
	}
	return o.Lease.Inherited && o.Node.Taint.Case == "" && noticed.Sub(o.Lease.RenewedAt) > maxUnnoticed
}

// powerOffNeedsRequest reports whether nobody saw the node fail, and no operator has requested its power-off.
func (d *decider) powerOffNeedsRequest() bool {
	_, asked := d.c.validRequest(RequestPowerOff, d.o)
	return !asked && d.o.failedUnseen()
}

// unseenMessage explains that nodefence withholds an action because nobody saw the node fail.
func unseenMessage(withheld string) string {
	return "the node has sent no heartbeat since the cluster was down or was restored, so its records may be out of date, and " + withheld
}

// noUnseenPowerOff is the message of the hold that replaces an automatic power-off.
func noUnseenPowerOff() string { return unseenMessage("nodefence powers it off only on request") }
