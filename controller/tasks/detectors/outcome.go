package detectors

import (
	"fmt"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// Condition types that detectors read.
const (
	processing = "Processing"
	succeeded  = "Succeeded"
	deletion   = "PermanentNodeDeletionExpected"
)

// Outcome is the status of a detector's request.
type Outcome struct {
	// Succeeded is Unknown while nodefence is working, and False if it will not fence the node.
	Succeeded metav1.ConditionStatus
	// Reason and Message are copied to the conditions.
	Reason, Message string
	// Deletes is set if the Node may be deleted.
	Deletes bool
	// refuted is set if the case's proof was wrong. Nothing else revokes a success.
	refuted bool
	// tainted and ready say whether the node had nodefence's taint, and was Ready.
	tainted, ready bool
}

// Refused returns the outcome for a node that nodefence does not manage.
func Refused(exists bool, why string) Outcome {
	if !exists {
		return Outcome{Succeeded: metav1.ConditionFalse, Reason: "NodeNotFound", Message: "there is no Node with that name"}
	}
	return Outcome{Succeeded: metav1.ConditionFalse, Reason: "NotLookedAfter", Message: why}
}

// Of returns the outcome of a case. Success means that the node is fenced and its workloads have
// left. c must be the case that Decide returned for o.
func Of(p fencing.Policy, c fencing.Case, o fencing.Observation) Outcome {
	if !o.Node.Exists {
		return Refused(false, "")
	}
	to := of(p, c, o)
	to.Deletes = p.DeleteNodeAfter > 0 || slices.ContainsFunc(c.Requests, func(g fencing.GrantedRequest) bool { return g.Kind == fencing.RequestRetire && !g.Void })
	to.tainted = o.Node.Taint.Case != ""
	to.ready = o.Node.Ready == fencing.ReadyTrue
	return to
}

func of(p fencing.Policy, c fencing.Case, o fencing.Observation) Outcome {
	fenced, declined := fencing.AnswerDetectors(p, c, o)
	switch {
	case fenced:
		return Outcome{Succeeded: metav1.ConditionTrue, Reason: string(fencing.ReasonEvacuated), Message: "the node is fenced, and its workloads have left; see fencingcase " + c.Name}
	case c.State == fencing.Distrusted:
		return Outcome{Succeeded: metav1.ConditionFalse, Reason: c.State.String(), Message: c.Verdict.Message + "; see fencingcase " + c.Name, refuted: true}
	case p.Mode == fencing.Observe:
		return Outcome{Succeeded: metav1.ConditionFalse, Reason: string(fencing.ReasonObserveOnly), Message: fmt.Sprintf("group %s is in mode Observe, so nodefence changes nothing", p.Group)}
	}
	to := Outcome{Succeeded: metav1.ConditionUnknown}
	if declined {
		to.Succeeded = metav1.ConditionFalse
	}
	to.Reason, to.Message = progress(c, o)
	return to
}

// progress returns what the node is waiting for.
func progress(c fencing.Case, o fencing.Observation) (reason, message string) {
	switch {
	case !c.Open() && !o.Lease.Exists:
		return string(fencing.ReasonLeaseMissing), "the node has no Lease, so nodefence cannot tell whether its kubelet is running"
	case !c.Open(), c.Live && len(c.Requests) == 0 && c.BrokenPowerOffAt.IsZero():
		return "KubeletSpeaks", "the node's kubelet is sending heartbeats, and nodefence fences only unresponsive nodes"
	case c.Held():
		return string(c.Hold.Reason), fencing.HeldPrefix + c.Hold.Message
	case !c.Taint.EvacuatedAt.IsZero():
		return c.State.String(), "the node's workloads have left, and nodefence is powering its machine on; see fencingcase " + c.Name
	case !c.Taint.AppliedAt.IsZero() && c.Taint.RemovedAt.IsZero():
		return c.State.String(), "the node is fenced, and its workloads are failing over; see fencingcase " + c.Name
	case c.State == fencing.Suspected && c.Boot.UnseenSince.IsZero() && c.Boot.PowerOffAt.After(o.Now):
		return c.State.String(), "the machine may still be starting, so nodefence will not power it off before " + c.Boot.PowerOffAt.UTC().Format("15:04:05 MST")
	}
	text, _ := c.Verdict.Reason.Text()
	return c.State.String(), fmt.Sprintf("%s See fencingcase %s.", text.Sentence, c.Name)
}

// timedOutOutcome is reported to a detector that has stopped waiting.
var timedOutOutcome = Outcome{Succeeded: metav1.ConditionFalse, Reason: "TimedOut", Message: "the detector timed out; nodefence continues to handle the node according to its group, unless another fencing controller claims it"}

// revoked is the reason of a success that was taken back.
const revoked = string(fencing.ReasonContradiction)

// hasSucceeded reports whether the conditions show a success, or one that was taken back.
func hasSucceeded(conditions []metav1.Condition) bool {
	c := apimeta.FindStatusCondition(conditions, succeeded)
	return c != nil && (c.Status == metav1.ConditionTrue || c.Status == metav1.ConditionFalse && c.Reason == revoked)
}

// hasAnswer reports whether the conditions show a success or a failure.
func hasAnswer(conditions []metav1.Condition) bool {
	return apimeta.IsStatusConditionTrue(conditions, succeeded) || apimeta.IsStatusConditionFalse(conditions, succeeded)
}

// conditions returns a copy of has, updated with the outcome. Succeeded never returns to Unknown, and
// a success is never forgotten, because they are the only record that NodeHealthCheck may have started
// another remediator (S8).
func (to Outcome) conditions(has []metav1.Condition, now metav1.Time) []metav1.Condition {
	next := append([]metav1.Condition(nil), has...)
	if hasSucceeded(has) {
		if !to.refuted {
			return next
		}
		to.Reason = revoked
	}
	set := func(kind string, status metav1.ConditionStatus, reason, message string) {
		apimeta.SetStatusCondition(&next, metav1.Condition{Type: kind, Status: status, Reason: reason, Message: message, LastTransitionTime: now})
	}
	under := metav1.ConditionFalse
	if to.Succeeded == metav1.ConditionUnknown {
		under = metav1.ConditionTrue
	}
	set(processing, under, to.Reason, to.Message)
	if to.Succeeded != metav1.ConditionUnknown || !hasAnswer(has) {
		set(succeeded, to.Succeeded, to.Reason, to.Message)
	}
	if to.Deletes {
		set(deletion, metav1.ConditionTrue, "GroupDeletesNodes", "nodefence deletes the Node if its machine does not come back")
	} else {
		set(deletion, metav1.ConditionFalse, "NotExpected", "nodefence does not delete the Node")
	}
	return next
}
