package memory

import (
	"cmp"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/internal/held"
	"github.com/nodefence/nodefence/fencing"
)

// Fenceable is the FencingMachine condition that says whether the node could be fenced now. It is False if the machine has failed
// its periodic check. Otherwise it is Unknown if the node's failover would be held, or if the machine is not checked.
const Fenceable = "Fenceable"

// The reason and the message of a Fenceable condition without a problem or a warning.
const (
	ReadyReason  = "Ready"
	ReadyMessage = "nodefence could fence this node if it failed now"
)

// Hold returns why the node's failover would be held, or "".
func Hold(s *v1alpha1.FencingMachineStatus) fencing.Reason {
	if c := apimeta.FindStatusCondition(s.Conditions, Fenceable); c != nil {
		return held.For(c.Status, c.Reason)
	}
	return ""
}

// MachineResult returns the result of the machine's last check: its Fenceable condition as it would be without a hold, or nil.
func MachineResult(s *v1alpha1.FencingMachineStatus) *metav1.Condition {
	c := apimeta.FindStatusCondition(s.Conditions, Fenceable)
	if Hold(s) == "" {
		return c
	}
	return &metav1.Condition{
		Type: Fenceable, Status: metav1.ConditionTrue, LastTransitionTime: c.LastTransitionTime,
		Reason: cmp.Or(s.WarningReason, ReadyReason), Message: cmp.Or(s.WarningMessage, ReadyMessage),
	}
}
