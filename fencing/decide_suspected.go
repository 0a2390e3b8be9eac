package fencing

import "time"

// recovered tells whether the kubelet is back: it has renewed the Lease since the
// case was opened and renews it still, and says that the node is Ready, or that
// it is not, which is then no matter of power. While its machine reads Off that
// is a contradiction and no recovery: the next reading tells (S11).
func (d *decider) recovered() bool {
	heartbeats := d.o.Node.Ready == ReadyTrue || d.o.Node.Ready == ReadyFalse
	return heartbeats && !d.c.readsOff() && !d.o.Lease.RenewedAt.Equal(d.c.LeaseRenewedAt) && d.leaseFresh()
}

// leaseFresh tells whether the Lease is being renewed, as far as can be seen.
func (d *decider) leaseFresh() bool {
	return d.o.Lease.Exists && !d.o.Lease.Late(d.o.Now, d.p.SuspectAfter)
}

// leaseLate is when the newest renewal will have been seen for so long that the
// Lease is late. A controller that has just started has seen it only now.
func (d *decider) leaseLate() time.Time { return d.o.Lease.LateAt(d.p.SuspectAfter) }

// kubeletSpeaks tells whether the Lease is renewed although the node is not Ready:
// such a machine is not powered off.
func (d *decider) heartbeatsResumed() bool {
	return d.leaseFresh() && !d.o.Lease.RenewedAt.Equal(d.c.LeaseRenewedAt)
}

func (d *decider) closeRecovered() {
	message := "the node is Ready again"
	if d.o.Node.Ready == ReadyFalse {
		message = "the kubelet reports again, though the node is not Ready"
	}
	if b := d.o.Node.BootID; b != "" && d.c.boot() != "" {
		if b == d.c.boot() {
			message += ", the same boot as before: it never restarted"
		} else {
			message += " after a restart"
			d.started, d.chassisOn = d.startTook(), d.c.chassisOn()
		}
	}
	d.close(ReasonClosedRecovered, message)
}

// blocked holds the case for what forbids every action, whatever the verdict.
func (d *decider) blocked() bool {
	claimed, until := d.claimedBy()
	forced := d.c.forced(d.o)
	// A node on which nothing has to move is nobody's business, unless something was begun.
	matters := d.c.State != Suspected || d.fencingRequested() || !d.o.Workloads.NothingToMove()
	switch n := d.o.Node; {
	case n.Taint.Present && n.Taint.Case != d.c.Name:
		d.hold(ReasonForeignTaint, "the node has an out-of-service taint that this case did not apply")
	case n.Paused != "":
		d.hold(ReasonPaused, n.Paused)
		d.wake(n.PausedUntil.Add(time.Second))
	case n.Host:
		d.holdAfter(d.p.HoldAfter, ReasonOwnNode, "the leader is running on this node, and no other replica has taken over")
	case claimed != "" && !forced && matters && d.o.Now.Before(d.claimsSettledAt()):
		d.wake(d.claimsSettledAt())
	case claimed != "" && !forced && matters:
		d.hold(ReasonClaimed, claimed)
		d.wake(until.Add(time.Second))
	case n.Cordoned && d.p.HoldCordoned && !forced && matters:
		d.hold(ReasonCordoned, "the node is cordoned, and the group leaves cordoned nodes alone (leaveAlone.cordoned)")
	case !d.o.Lease.Exists || d.o.Lease.RenewedAt.IsZero():
		d.hold(ReasonLeaseMissing, "the Lease "+n.Name+" in kube-node-lease does not exist or was never renewed")
	default:
		return false
	}
	return true
}

// stepSuspected gathers evidence until it permits something.
func (d *decider) stepSuspected() {
	d.forgetWithdrawn()
	switch {
	case d.ourTaint():
		d.seeTaint() // before all else: a case never closes with its taint on the node
		return
	case d.othersTaint():
		d.holdOthersTaint()
		return
	case d.outlived():
		d.close(ReasonOutlived, "the kubelet has renewed the node's Lease since")
		return
	case d.recovered():
		d.closeRecovered()
		return
	case !d.o.Node.NotReady():
		if !d.c.Held() {
			d.c.Hold = Hold{}
		}
		d.markNotReady()
		d.holdStillReady()
		return // late, but the control plane still believes in it
	case d.blocked(), !d.fencingRequested() && d.nothingToMove(), d.heldByStaleView():
		return
	}
	if d.c.Hold.Reason == ReasonSilentButReady {
		d.clearHold()
	}
	switch v := d.c.Verdict; {
	case v.Kind == VerdictOff:
		d.considerTaint()
	case v.Kind == Running, v.Kind == Rebooting:
		if !d.heldByStorm() {
			d.considerPowerOff()
		}
	default:
		d.holdWhileUnproved()
	}
}

// believedFor is for how long a silent node may be called Ready before people are told: more than
// twice the 50 s after which Kubernetes ends that (kube-controller-manager
// --node-monitor-grace-period).
const stillReadyAlertAfter = 2 * time.Minute

// holdStillReady tells people of a node that is silent while nobody calls it not Ready: nothing
// else would (S14).
func (d *decider) holdStillReady() {
	l := d.o.Lease
	if !l.Exists || !l.Late(d.o.Now, d.p.SuspectAfter) {
		return
	}
	// One that comes back may say that it is Ready some seconds before it renews its Lease.
	if due := latest(latest(d.c.OpenedAt, l.SeenAt), d.c.ReadySince).Add(stillReadyAlertAfter); d.o.Now.Before(due) {
		d.wake(due)
		return
	}
	if !d.heldByStorm() {
		d.hold(ReasonSilentButReady, "the node has not renewed its Lease since "+clock(l.RenewedAt)+", but is still Ready")
	}
}

// holdWhileUnproved holds the case for a doubt. An Off that is being proved is
// progress, and gets the time that the proof takes.
func (d *decider) holdWhileUnproved() {
	if d.c.Verdict.Reason == ReasonOffNotProved {
		switch d.c.Hold.Reason {
		case "", ReasonOffNotProved:
		case ReasonObserveOnly:
			return // held although it was proved: that the proof has to be renewed is no news
		default:
			if d.c.longestRun() >= d.p.Readings { // not at each Off of a flapping machine
				d.clearHold()
			}
		}
		d.holdForVerdict(d.p.HoldAfter + 2*d.longestWindow())
		return
	}
	settle := d.p.HoldAfter + d.boundPending()
	if d.c.Verdict.Kind == Misidentified || d.c.Verdict.Kind == VerdictSuspended {
		settle = 0 // a clear answer, not a fault that may pass
	}
	d.holdForVerdict(settle)
}

// retryAction is when an action that did not show its effect is decided anew.
const retryAction = time.Second

// ArrivesWithin is after how long a patch that was given up cannot take effect any more:
// an API server ends every request after a minute, unless it is told otherwise
// (kube-apiserver --request-timeout).
const ArrivesWithin = time.Minute
