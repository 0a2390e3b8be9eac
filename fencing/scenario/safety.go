package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// violation records that nodefence broke a safety rule.
func (w *World) violation(rule, format string, args ...any) {
	w.violations = append(w.violations, rule+": "+fmt.Sprintf(format, args...))
	w.printf("WRONG   %s", w.violations[len(w.violations)-1])
}

// falseReadingGrace is how long a false reading can still mislead nodefence: until the next reading
// has arrived.
const falseReadingGrace = 30 * time.Second

// checkTaint checks that the node's workloads have stopped (S1, S4).
func (w *World) checkTaint(c fencing.Case) {
	w.checkExempt(c, "tainted")
	if w.heartbeating() {
		w.violation("S4", "the node is tainted while its kubelet is sending heartbeats")
	}
	if c.Taint.Proof == fencing.ProofStorageFenced {
		w.checkStorageProof()
	} else if w.sameBootRunning() && !w.undetectable(c) {
		w.violation("S1", "the node is tainted while its machine is %s and still running the same boot", w.machine.power)
	}
}

// sameBootRunning reports whether the machine still has the memory and open files that it had at
// the last heartbeat.
func (w *World) sameBootRunning() bool {
	return w.machine.power != fencing.Off && w.machine.generation == w.machine.heartbeatGeneration
}

// heartbeating reports whether the kubelet is running and the API server has its latest renewal.
func (w *World) heartbeating() bool {
	return w.machine.alive && w.now.Sub(w.lease.RenewedAt) <= w.pace.renewEvery
}

// forced reports whether the case has a forced request.
func forced(c fencing.Case) bool {
	return slices.ContainsFunc(c.Requests, func(r fencing.GrantedRequest) bool { return r.Force })
}

// checkExempt checks that the node is neither paused nor claimed by another fencer (S5, S8).
func (w *World) checkExempt(c fencing.Case, what string) {
	if w.node.Paused != "" {
		w.violation("S5", "the node is %s while it is paused", what)
	}
	claimed := slices.ContainsFunc(w.node.Claims, func(cl fencing.Claim) bool {
		asks := slices.ContainsFunc(w.detectorRequests, func(o fencing.DetectorRequest) bool { return o.Holder != "" && o.Holder == cl.Holder })
		earlierStep := cl.By == "medik8s-remediation" && slices.ContainsFunc(w.detectorRequests, func(o fencing.DetectorRequest) bool { return o.CurrentStep })
		// An autoscaler only deletes the machine, so it does not delay the failover of one that is proved off.
		deletes := slices.Contains([]string{"cluster-autoscaler", "karpenter", "karpenter-before-v1"}, cl.By)
		if deletes && c.State == fencing.Tainting && c.Verdict.Kind == fencing.VerdictOff && c.Verdict.Reason != fencing.ReasonConfirmedOff {
			return false
		}
		return !asks && !earlierStep && !slices.Contains(w.policy.IgnoreClaims, cl.By)
	})
	timedOut := c.State == fencing.Tainting && w.policy.ClaimTimeout > 0 && !c.ProvedOffAt.IsZero() && w.now.Sub(c.ProvedOffAt) >= w.policy.ClaimTimeout
	if claimed && !forced(c) && !timedOut {
		w.violation("S8", "the node is %s while another fencer claims it", what)
	}
}

// undetectable reports whether nodefence could not have known that the machine is running, because
// a manual confirmation was wrong or no provider is reliable.
func (w *World) undetectable(c fencing.Case) bool {
	if slices.ContainsFunc(c.Requests, func(r fencing.GrantedRequest) bool { return r.Kind == fencing.RequestConfirmOff }) {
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

// reliable reports whether the provider responds correctly, and has for a while. A BMC that reports
// Off just after it restarts counts as reliable, because nodefence must expect that.
func (w *World) reliable(b *bmc) bool {
	another := b.identity != nil && b.identity.UUID != "" // It identifies itself as another machine.
	responds := b.failure.Kind == fencing.NoFailure && !b.flap && b.unaddressed == "" && b.latency < w.policy.ReadTimeout
	accurate := len(b.forcedStates) == 0 && w.now.Sub(b.forcedUntil) > falseReadingGrace
	unambiguous := !b.supply && b.conflict == "" && b.chassis != alwaysOn
	return responds && unambiguous && (another || accurate)
}

// noteFalseReading records whether r contradicts the machine's real power state.
func (w *World) noteFalseReading(b *bmc, r fencing.Reading) {
	if !r.Failed() && !b.supply && (r.Power == fencing.Off) != (w.machine.power == fencing.Off) {
		w.falseReading = true
	}
}

// checkDistrust checks that a case is distrusted only after a false reading or a manual
// confirmation (S11).
func (w *World) checkDistrust(old, c fencing.Case) {
	person := slices.ContainsFunc(c.Requests, func(r fencing.GrantedRequest) bool { return r.Kind == fencing.RequestConfirmOff })
	justified := w.falseReading || person || w.storage.tampered || w.fenceForgotten(c)
	if c.State == fencing.Distrusted && old.State != fencing.Distrusted && !justified {
		w.violation("S11", "the node is distrusted although no reading was false: %s", c.Verdict.Message)
	}
}

// fenceForgotten reports whether c has adopted a taint after heartbeats that only a lifted storage fence explains. The
// deleted case was the last record of that fence. docs/safety.md lists this as a known gap.
func (w *World) fenceForgotten(c fencing.Case) bool {
	adopted := c.Taint.Proof == fencing.NoProof
	survived := !w.storage.survivedTaint.IsZero() && w.storage.survivedTaint.Equal(c.Taint.OffSince)
	return adopted && survived && len(w.storage.fences) == 0
}

// checkPowerOff checks that the kubelet is unresponsive, etcd keeps its quorum and the budget is
// respected (S5, S7, S6).
func (w *World) checkPowerOff(c fencing.Case) {
	w.checkExempt(c, "powered off")
	requested := slices.ContainsFunc(c.Requests, func(r fencing.GrantedRequest) bool { return r.LiveBootID == bootOf(w.machine.boots) })
	if w.heartbeating() && !requested {
		w.checkBrokenPowerOff()
	}
	if forced(c) {
		return
	}
	if q := w.quorumFacts(); w.node.ControlPlane && q.HealthyMembers <= q.Members/2 {
		w.violation("S7", "the machine is powered off although the control plane has %d members and only %d others are healthy", q.Members, q.HealthyMembers)
	}
	inAction := 0
	for _, n := range w.all {
		taken := n != w && n.poweredOffIn == n.machine.generation
		if taken && n.node.ControlPlane && w.node.ControlPlane {
			w.violation("S7", "the machine is powered off while %s, another control plane node, is also powered off", n.node.Name)
		}
		if taken && n.usesBudget() {
			inAction++
		}
	}
	if limit := w.policy.Budget.MaxConcurrent; inAction >= limit {
		w.violation("S6", "the machine is powered off, and the budget of %d is used up by others whose workloads have not left", limit)
	}
}

// checkBrokenPowerOff checks that a machine with heartbeats is powered off only as powerOff.whenBroken allows (S5).
func (w *World) checkBrokenPowerOff() {
	broken := w.node.Ready == fencing.ReadyFalse && w.now.Sub(w.health.BrokenSince) >= time.Minute+w.policy.PowerOffAfter
	if !w.policy.PowerOffWhenBroken || !broken {
		w.violation("S5", "the machine is powered off while its kubelet is sending heartbeats")
	}
	for _, n := range w.all {
		if n != w && (n.missing() || w.now.Sub(n.liveStopAt) < time.Hour) {
			w.violation("S5", "a broken node is powered off although %s is down, or was powered off as broken within the hour", n.node.Name)
		}
	}
	w.liveStopAt = w.now
}

// usesBudget reports whether a machine that nodefence has powered off must still count against the budget (S6). It counts
// until its workloads have left, unless its case cannot proceed.
func (w *World) usesBudget() bool {
	c := w.ctl.stored
	if len(w.work.Leaving) == 0 {
		return false
	}
	if c.State != fencing.Suspected {
		return c.Hold.Reason != fencing.ReasonWorkloadsStuck && c.Taint.RemovedAt.IsZero()
	}
	switch c.Hold.Reason {
	case fencing.ReasonPaused, fencing.ReasonClaimed, fencing.ReasonCordoned, fencing.ReasonForeignTaint:
		return false
	}
	const outcomeWithin = 10 * time.Minute
	return c.PowerOff.EndedAt.IsZero() || w.now.Sub(c.PowerOff.EndedAt) < outcomeWithin
}

// checkDeletion checks that the machine of a deleted Node is not running (S15).
func (w *World) checkDeletion(c fencing.Case) {
	if w.sameBootRunning() && !w.undetectable(c) {
		w.violation("S15", "the Node is deleted while its machine is %s", w.machine.power)
	}
}

// checkDetach checks that an alert preceded a forced detach from a machine that is not off (S16).
func (w *World) checkDetach() {
	c := w.ctl.stored
	off := w.machine.power == fencing.Off || (c.Verdict.Kind == fencing.VerdictOff && w.undetectable(c))
	mayBeMounted := w.sameBootRunning() || !c.Exposure.Restarted
	if !off && c.Open() && c.Detach.AlertedAt.IsZero() && !w.node.Taint.Present && mayBeMounted {
		w.violation("S16", "Kubernetes detaches a volume from a machine that is %s, and no alert was sent", w.machine.power)
	}
}

// checkUntaint checks that nodefence removes only its own taint (S10).
func (w *World) checkUntaint(c fencing.Case) {
	if t := w.node.Taint; t.Present && t.Case != c.Name {
		w.violation("S10", "a taint that nodefence did not apply is removed")
	}
}
