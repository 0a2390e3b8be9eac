package detectors

import (
	"fmt"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// The conditions that detectors read.
const (
	processing = "Processing"
	succeeded  = "Succeeded"
	// deletion tells whether the Node is to be deleted for good.
	deletion = "PermanentNodeDeletionExpected"
)

// Outcome is what becomes of what is asked about a node.
type Outcome struct {
	// Succeeded is Unknown while nodefence works on it, and False when it will not.
	Succeeded metav1.ConditionStatus
	// Reason is one word for machines, Message says it to people.
	Reason, Message string
	// Deletes is set where the Node is to be deleted.
	Deletes bool
	// lasts: what has succeeded before stays so.
	keepsSuccess bool
	// keeps: the node is back, and our taint is still to be taken off.
	keepsFinalizer bool
}

// Refused is the outcome for a node that nodefence does not look after.
func Refused(exists bool, why string) Outcome {
	if !exists {
		return Outcome{Succeeded: metav1.ConditionFalse, Reason: "NodeNotFound", Message: "there is no Node with that name", keepsSuccess: true}
	}
	return Outcome{Succeeded: metav1.ConditionFalse, Reason: "NotLookedAfter", Message: why}
}

// Of is the outcome as the case stands. Success is what the detector is after: the node is fenced, and the
// workloads are free to run elsewhere.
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
		if n > 0 && c.Timeline[n-1].Reason == fencing.ReasonPoweredOn { // until when it is waited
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

// gaveUp is what the detector is told that does not wait any more.
var timedOutOutcome = Outcome{Succeeded: metav1.ConditionFalse, Reason: "TimedOut", Message: "the detector timed out; nodefence continues to handle the node according to its group, unless another fencing controller claims it", keepsSuccess: true}

// conditions gives them as they are to be, with those that the resource has now.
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
