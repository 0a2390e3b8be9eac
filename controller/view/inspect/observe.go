package inspect

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// ObserveNotice explains Observe mode.
const ObserveNotice = "In Observe mode, nodefence neither taints nodes nor powers machines off. It only reports what it would do."

// observedMark is the annotation in which DropJournal remembers the mode. It exists only in memory.
const observedMark = "view.nodefence.io/observed"

// ObservesOnly reports whether Observe mode keeps nodefence from failing over the node of an open case. Only the journal records
// the mode, so it is read if the rest of the case does not settle the question.
func ObservesOnly(fc *v1alpha1.FencingCase) bool {
	s := &fc.Status
	forced := slices.ContainsFunc(s.Requests, func(r v1alpha1.GrantedRequest) bool { return r.Force && !r.Void })
	forecastsAction := s.Progress != nil && (s.Progress.NextAt != nil || s.Progress.PowerOffAt != nil)
	switch {
	case s.State != fencing.Suspected.String(), forecastsAction:
		return false
	case s.Hold != nil && s.Hold.Why() == string(fencing.ReasonObserveOnly):
		return true
	case forced:
		return false
	}
	mode, found := journal.LastMode(s.ZippedJournal)
	return found && mode == fencing.Observe || metav1.HasAnnotation(fc.ObjectMeta, observedMark)
}

// DropJournal frees a case's journal without changing the results of NextStepOf and OutagesOf. To save time in a large outage, it
// does not read the journal of a held case, on which those results do not depend.
func DropJournal(fc *v1alpha1.FencingCase) {
	if HoldOf(fc) == nil && ObservesOnly(fc) {
		metav1.SetMetaDataAnnotation(&fc.ObjectMeta, observedMark, "true")
	}
	fc.Status.ZippedJournal = nil
}

// observedStep returns the next step of a case that is not held, and for which ObservesOnly is true.
func observedStep(c *fencing.Case) NextStep {
	state := "nodefence is querying the machine"
	switch v := c.Verdict; {
	case c.Live:
		state = "the kubelet sends heartbeats"
	case v.Reason == fencing.ReasonNotEnded:
		state = "nodefence is waiting until the watchdog is certain to have fired"
	case v.Kind == fencing.VerdictOff:
		state = "the machine was " + v.Power()
	case v.Power() != fencing.Verdict{}.Power():
		state = "the machine is " + v.Power()
	}
	return NextStep{What: state + "; the group is in Observe mode, so nodefence will not fail over the node's workloads"}
}
