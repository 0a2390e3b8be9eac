package v1alpha1

import (
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// SetOutcome updates the conditions behind the Verdict and Reason columns of kubectl get. The columns show the verdict of
// an open case and the outcome of a closed case. They read conditions because a column's JSONPath cannot choose between
// two fields. Call SetOutcome after the other conditions are set.
func (s *FencingCaseStatus) SetOutcome() {
	if s.State != fencing.Closed.String() {
		open := metav1.Condition{Type: "Closed", Status: metav1.ConditionFalse, Reason: fencing.Unverifiable.String()}
		if s.Verdict != nil {
			open.Reason = s.Verdict.Kind
		}
		apimeta.SetStatusCondition(&s.Conditions, open)
		return
	}
	closedAt := metav1.NewTime(when(s.ClosedAt))
	closed := metav1.Condition{Type: "Closed", Status: metav1.ConditionTrue, Reason: "NotFenced", LastTransitionTime: closedAt}
	if s.Taint != nil && s.Taint.AppliedAt != nil {
		closed.Reason = "Fenced"
	}
	apimeta.SetStatusCondition(&s.Conditions, closed)
	if len(s.Timeline) == 0 {
		return
	}
	last := &s.Timeline[len(s.Timeline)-1]
	proved := metav1.Condition{Type: "Proved", Status: metav1.ConditionFalse, Reason: last.Why(), Message: last.Message, LastTransitionTime: closedAt}
	if s.Verdict != nil && s.Verdict.Kind == fencing.VerdictOff.String() {
		proved.Status = metav1.ConditionTrue
	}
	apimeta.SetStatusCondition(&s.Conditions, proved)
}
