package inspect

import (
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// HoldOf returns the hold that blocks an open case, or nil. Views must use it instead of the stored hold. A case keeps a
// hold that has paged until the taint, so that the page stays open, even while nodefence is already failing the node over.
func HoldOf(fc *v1alpha1.FencingCase) *v1alpha1.Hold {
	s := &fc.Status
	if s.Hold == nil || closed(fc) {
		return nil
	}
	if endsWithFailover(fencing.Reason(s.Hold.Why())) && (taintIsDue(s) || poweringOffSinceHold(s)) {
		return nil
	}
	return s.Hold
}

// endsWithFailover reports whether a hold for the reason stops applying once the failover makes progress. A possible split
// brain, a flapping node and a proof that does not complete are problems regardless.
func endsWithFailover(why fencing.Reason) bool {
	_, known := why.Text()
	critical := fencing.Hold{Reason: why}.Alert(time.Time{}).Severity == fencing.Critical
	return known && !critical && why != fencing.ReasonFlapping && why != fencing.ReasonOffNotProved
}

// taintIsDue reports whether a proof is in progress. A case forecasts its taint only while nothing blocks it.
func taintIsDue(s *v1alpha1.FencingCaseStatus) bool {
	untainted := s.State == fencing.Suspected.String() || s.State == fencing.PoweringOffMachine.String()
	return untainted && s.Progress != nil && s.Progress.NextAt != nil
}

// poweringOffSinceHold reports whether nodefence has begun a power-off since the hold began, and nothing has gone wrong with it.
func poweringOffSinceHold(s *v1alpha1.FencingCaseStatus) bool {
	p := s.PowerOff
	if s.State != fencing.PoweringOffMachine.String() || p == nil || p.Failure != nil || s.Verdict == nil {
		return false
	}
	why := fencing.Reason(s.Verdict.Why())
	readable := machineIsOn(s) || why == fencing.ReasonTransitional || why == fencing.ReasonOffNotProved || why == fencing.ReasonProvedOff
	retries := s.Hold.Why() == string(fencing.ReasonPowerOffFailed)
	return readable && !retries && !timeOf(s.Hold.Since).After(timeOf(p.IntendedAt))
}

// machineIsOn reports whether the verdict is that the machine has power.
func machineIsOn(s *v1alpha1.FencingCaseStatus) bool {
	return s.Verdict != nil && (s.Verdict.Kind == fencing.Running.String() || s.Verdict.Kind == fencing.Rebooting.String())
}

// AttentionOf returns the reason for which an open case needs an operator, or "".
func AttentionOf(fc *v1alpha1.FencingCase) fencing.Reason {
	switch s, hold := &fc.Status, HoldOf(fc); {
	case closed(fc):
	case s.State == fencing.Distrusted.String():
		return fencing.ReasonContradiction
	case hold != nil && message.NeedsOperator(fencing.Reason(hold.Why())):
		return fencing.Reason(hold.Why())
	case s.Detach != nil && s.Detach.At != nil && s.Detach.AlertedAt != nil:
		return fencing.ReasonDetachAhead
	}
	return ""
}
