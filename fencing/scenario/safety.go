package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// against notes what nodefence did against the truth.
func (w *World) violation(rule, format string, args ...any) {
	w.violations = append(w.violations, rule+": "+fmt.Sprintf(format, args...))
	w.printf("WRONG   %s", w.violations[len(w.violations)-1])
}

// lieLasts is how long after a BMC's last lie its words may still be believed: until the
// next reading, with its latency.
const falseReadingGrace = 30 * time.Second

// holdAgainstTruth notes a taint on a machine whose memory runs on.
func (w *World) checkTaint(c fencing.Case) {
	w.checkExempt(c, "tainted")
	if w.heartbeating() {
		w.violation("S4", "the node is tainted while its kubelet is sending heartbeats")
	}
	if w.sameBootRunning() && !w.undetectable(c) {
		w.violation("S1", "the node is tainted while its machine is %s and still running the same boot", w.machine.power)
	}
}

// runsOn tells whether the machine holds the memory, and the open files, that it had when its kubelet last spoke.
func (w *World) sameBootRunning() bool {
	return w.machine.power != fencing.Off && w.machine.generation == w.machine.heartbeatGeneration
}

// speaks tells whether the kubelet renews its Lease, as the API server has it.
func (w *World) heartbeating() bool {
	return w.machine.alive && w.now.Sub(w.lease.RenewedAt) <= w.pace.renewEvery
}

// forced tells whether a person has asked by force.
func forced(c fencing.Case) bool {
	return slices.ContainsFunc(c.Requests, func(r fencing.Granted) bool { return r.Force })
}

// checkTouch: a node that is paused, or that another fencer has claimed, is left alone (S5, S8).
func (w *World) checkExempt(c fencing.Case, what string) {
	if w.node.Paused != "" {
		w.violation("S5", "the node is %s while it is paused", what)
	}
	claimed := slices.ContainsFunc(w.node.Claims, func(cl fencing.Claim) bool {
		asks := slices.ContainsFunc(w.orders, func(o fencing.Order) bool { return o.Holder != "" && o.Holder == cl.Holder })
		return !asks && !slices.Contains(w.policy.IgnoreClaims, cl.By)
	})
	if claimed && !forced(c) {
		w.violation("S8", "the node is %s while another fencer claims it", what)
	}
}

// deceived tells whether nobody could have known that the machine runs: a person was wrong, or nobody
// who can be asked tells the truth.
func (w *World) undetectable(c fencing.Case) bool {
	if slices.ContainsFunc(c.Requests, func(r fencing.Granted) bool { return r.Kind == fencing.RequestConfirmOff }) {
		return true
	}
	if c.Verdict.Reason == fencing.ReasonEnded {
		return w.watchdog.broken
	}
	if w.faultDetectable() {
		return false
	}
	providers := w.providers
	if w.policy.Combine == fencing.CombineLevels {
		providers = providers[:1]
	}
	return !slices.ContainsFunc(providers, w.reliable)
}

// honest tells whether somebody who asks the provider learns the truth, and has for a while. One that
// has just restarted, and does not know it yet, counts: that is known of BMCs.
func (w *World) reliable(b *bmc) bool {
	another := b.identity != nil && b.identity.UUID != "" // it says itself of whom it speaks
	responds := b.failure.Kind == fencing.NoFailure && !b.flap && b.unaddressed == "" && b.latency < w.policy.ReadTimeout
	accurate := len(b.forcedStates) == 0 && w.now.Sub(b.forcedUntil) > falseReadingGrace
	return responds && !b.supply && b.conflict == "" && b.chassis != alwaysOn && (another || accurate)
}

// noteLie notes that a provider calls the machine what it is not.
func (w *World) noteFalseReading(b *bmc, r fencing.Reading) {
	if !r.Failed() && !b.supply && (r.Power == fencing.Off) != (w.machine.power == fencing.Off) {
		w.falseReading = true
	}
}

// checkDistrust: who is distrusted has lied (S11).
func (w *World) checkDistrust(old, c fencing.Case) {
	person := slices.ContainsFunc(c.Requests, func(r fencing.Granted) bool { return r.Kind == fencing.RequestConfirmOff })
	if c.State == fencing.Distrusted && old.State != fencing.Distrusted && !w.falseReading && !person {
		w.violation("S11", "the node is distrusted although no reading was false: %s", c.Verdict.Message)
	}
}

// checkPowerOff: a machine whose kubelet speaks is left alone, etcd keeps its majority, and not more machines
// are taken from the cluster than the budget allows (S5, S7, S6).
func (w *World) checkPowerOff(c fencing.Case) {
	w.checkExempt(c, "powered off")
	if w.heartbeating() {
		w.violation("S5", "the machine is powered off while its kubelet is sending heartbeats")
	}
	if forced(c) {
		return
	}
	if q := w.quorumFacts(); w.node.ControlPlane && q.Sound <= q.Members/2 {
		w.violation("S7", "the machine is powered off although the control plane has %d members and only %d others are healthy", q.Members, q.Sound)
	}
	inAction := 0
	for _, n := range w.all {
		taken := n != w && n.poweredOffIn == n.machine.generation
		if taken && n.node.ControlPlane && w.node.ControlPlane {
			w.violation("S7", "the machine is powered off while %s, another control plane node, is also powered off", n.node.Name)
		}
		if taken && len(n.work.Leaving) > 0 && n.ctl.stored.Hold.Reason != fencing.ReasonWorkloadsStuck {
			inAction++
		}
	}
	if limit := w.policy.Budget.MaxConcurrent; inAction >= limit {
		w.violation("S6", "the machine is powered off, and the budget of %d is used up by others whose workloads have not left", limit)
	}
}

// checkDeletion: no Node is deleted whose machine runs on (S15).
func (w *World) checkDeletion(c fencing.Case) {
	if w.sameBootRunning() && !w.undetectable(c) {
		w.violation("S15", "the Node is deleted while its machine is %s", w.machine.power)
	}
}

// checkDetach: people were told before Kubernetes detached a volume of a machine that is not off (S16).
func (w *World) checkDetach() {
	if c := w.ctl.stored; w.machine.power != fencing.Off && c.Open() && c.Detach.AlertedAt.IsZero() && !w.node.Taint.Present {
		w.violation("S16", "Kubernetes detaches a volume from a machine that is %s, and no alert was sent", w.machine.power)
	}
}

// checkUntaint: only our own taint is touched (S10).
func (w *World) checkUntaint(c fencing.Case) {
	if t := w.node.Taint; t.Present && t.Case != c.Name {
		w.violation("S10", "a taint that nodefence did not apply is removed")
	}
}
