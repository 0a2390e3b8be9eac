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
	// keepsSuccess leaves an earlier success in place.
	keepsSuccess bool
	// keepsFinalizer is set while the node is Ready but still has nodefence's taint.
	keepsFinalizer bool
}

// Refused returns the outcome for a node that nodefence does not manage.
func Refused(exists bool, why string) Outcome {
	if !exists {
		return Outcome{Succeeded: metav1.ConditionFalse, Reason: "NodeNotFound", Message: "there is no Node with that name", keepsSuccess: true}
	}
	return Outcome{Succeeded: metav1.ConditionFalse, Reason: "NotLookedAfter", Message: why}
}

// Of returns the outcome of a case. Success means that the node is fenced and its workloads have
// left.
func Of(p fencing.Policy, c fencing.Case, o fencing.Observation) Outcome {
	if !o.Node.Exists {
		return Refused(false, "")
	}
	to := of(p, c)
	to.Deletes = p.DeleteNodeAfter > 0 || slices.ContainsFunc(c.Requests, func(g fencing.Granted) bool { return g.Kind == fencing.RequestRetire && !g.Void })
	to.keepsFinalizer = o.Node.Taint.Case != "" && o.Node.Ready == fencing.ReadyTrue
	return to
}

func of(p fencing.Policy, c fencing.Case) Outcome {
	tainted := !c.Taint.AppliedAt.IsZero() && c.Taint.RemovedAt.IsZero()
	switch {
	case c.Open() && tainted && !c.Taint.EvacuatedAt.IsZero() && c.State != fencing.Distrusted:
		return Outcome{Succeeded: metav1.ConditionTrue, Reason: string(fencing.ReasonEvacuated), Message: "the node is fenced, and its workloads have left; see fencingcase " + c.Name}
	case p.Mode == fencing.Observe:
		return Outcome{Succeeded: metav1.ConditionFalse, Reason: string(fencing.ReasonObserveOnly), Message: fmt.Sprintf("group %s is in mode Observe, so nodefence changes nothing", p.Group)}
	case c.Open() && c.Held():
		return inProgress(string(c.Hold.Reason), "held: "+c.Hold.Message)
	case c.Open() && tainted:
		return inProgress(c.State.String(), "the node is fenced, and its workloads are failing over; see fencingcase "+c.Name)
	case c.Open():
		n := len(c.Timeline)
		if n > 0 && c.Timeline[n-1].Reason == fencing.ReasonPoweredOn { // That entry says when the wait ends.
			return inProgress(c.State.String(), c.Timeline[n-1].Message)
		}
		text, _ := c.Verdict.Reason.Text()
		return inProgress(c.State.String(), fmt.Sprintf("%s See fencingcase %s.", text.Sentence, c.Name))
	}
	to := inProgress("KubeletSpeaks", "the node's kubelet is sending heartbeats, and nodefence fences only unresponsive nodes")
	to.keepsSuccess = true
	return to
}

func inProgress(reason, message string) Outcome {
	return Outcome{Succeeded: metav1.ConditionUnknown, Reason: reason, Message: message}
}

// timedOutOutcome is reported to a detector that has stopped waiting.
var timedOutOutcome = Outcome{Succeeded: metav1.ConditionFalse, Reason: "TimedOut", Message: "the detector timed out; nodefence continues to handle the node according to its group, unless another fencing controller claims it", keepsSuccess: true}

// conditions returns a copy of has, updated with the outcome.
func (to Outcome) conditions(has []metav1.Condition, now metav1.Time) []metav1.Condition {
	next := append([]metav1.Condition(nil), has...)
	if to.keepsSuccess && apimeta.IsStatusConditionTrue(has, succeeded) {
		return next
	}
	set := func(kind string, status metav1.ConditionStatus, reason, message string) {
		apimeta.SetStatusCondition(&next, metav1.Condition{Type: kind, Status: status, Reason: reason, Message: message, LastTransitionTime: now})
	}
	under := metav1.ConditionFalse
	if to.Succeeded == metav1.ConditionUnknown {
		under = metav1.ConditionTrue
	}
	set(processing, under, to.Reason, to.Message)
	set(succeeded, to.Succeeded, to.Reason, to.Message)
	if to.Deletes {
		set(deletion, metav1.ConditionTrue, "GroupDeletesNodes", "nodefence deletes the Node if its machine does not come back")
	} else {
		set(deletion, metav1.ConditionFalse, "NotExpected", "nodefence does not delete the Node")
	}
	return next
}
