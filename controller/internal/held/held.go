// Package held recognizes a hold in the Fenceable condition of a FencingMachine, for the controller and for the views.
package held

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// For returns why the node's failover would be held, given the status and the reason of the condition, or "".
func For(status metav1.ConditionStatus, reason string) fencing.Reason {
	if r := fencing.Reason(reason); status == metav1.ConditionUnknown && r.Known() {
		return r
	}
	return ""
}
