package inspect_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
)

// The setting must be named whether or not its absence prevents fencing, and wherever it is in the message.
func TestStatusNamesAMissingSetting(t *testing.T) {
	for _, fenceable := range []metav1.ConditionStatus{metav1.ConditionTrue, metav1.ConditionFalse} {
		var c inspect.Cluster
		for i := range 2 {
			m := &v1alpha1.FencingMachine{}
			m.Name = fmt.Sprint("node-", i)
			m.Status.Conditions = []metav1.Condition{{
				Type: "Fenceable", Status: fenceable, Reason: string(fencing.ReasonSetting),
				Message: "the chassis may always report On. Set ignoreChassis. " + fencing.ReasonSetting.RemedyWhenHealthy(m.Name),
			}}
			c.Machines, c.Nodes = append(c.Machines, m), append(c.Nodes, inspect.Node{Name: m.Name, Ready: "True"})
		}
		if got := c.Status().Document(c.Now).Text(document.Style{Width: 120}); !strings.Contains(got, "ignoreChassis") {
			t.Errorf("Fenceable is %s: got a status without the setting:\n%s", fenceable, got)
		}
	}
}
