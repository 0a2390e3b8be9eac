package onboard

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

func TestPinWaitsWhileTheConditionPredatesTheAddress(t *testing.T) {
	for reason, waits := range map[string]bool{"Unaddressed": true, "Unreachable": false} {
		p := Pin{Provider: "bmcs"}
		p.machine.Address = "192.0.2.4"
		p.useRecord(v1alpha1.FencingMachineStatus{
			Providers:  []v1alpha1.MachineProvider{{Provider: "bmcs", Address: "192.0.2.4"}},
			Conditions: []metav1.Condition{{Type: "Fenceable", Status: metav1.ConditionFalse, Reason: reason}},
		})
		if (p.Problem == notChecked) != waits {
			t.Errorf("%s: got the problem %q, want a wait: %t", reason, p.Problem, waits)
		}
	}
}
