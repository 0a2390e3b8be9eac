package inspect_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
)

func TestStatusCountsNoHeldOrPausedNodeAsFenceable(t *testing.T) {
	passed := v1alpha1.FencingMachineStatus{Group: "workers", Conditions: []metav1.Condition{{Type: "Fenceable", Status: metav1.ConditionTrue, Reason: "Ready"}}}
	c := inspect.Cluster{Now: viewtest.Now}
	for node, status := range map[inspect.Node]v1alpha1.FencingMachineStatus{
		{Name: "plain", Ready: "True"}:                  passed,
		{Name: "paused", Ready: "True", Paused: "jane"}: passed,
		{Name: "cordoned", Ready: "True"}:               viewtest.HeldMachine("cordoned", fencing.ReasonCordoned, fencing.ReasonTrustEnds),
		{Name: "distrusted", Ready: "True"}:             viewtest.HeldMachine("distrusted", fencing.ReasonContradiction, ""),
	} {
		c.Nodes, c.Machines = append(c.Nodes, node), append(c.Machines, &v1alpha1.FencingMachine{ObjectMeta: metav1.ObjectMeta{Name: node.Name}, Status: status})
	}
	s := c.Status()
	if g := s.Groups[0]; g.Fenceable != 1 || g.Held != 3 || g.NotKnown != 0 || len(s.Held) != 2 {
		t.Errorf("got the group %+v and the held nodes %v, want 1 fenceable node, 2 held ones and a paused one", g, s.Held)
	}
	if len(s.Warnings) != 1 || s.Warnings[0].Reason != string(fencing.ReasonTrustEnds) {
		t.Errorf("got the warnings %v, want that of the cordoned node's certificate", s.Warnings)
	}
	text := s.Document(c.Now).Text(document.Style{Width: 300})
	for _, want := range []string{"failover would be held", "Cordoned", "Contradiction", "the facts of the warning"} {
		if !strings.Contains(text, want) {
			t.Errorf("the status lacks %q:\n%s", want, text)
		}
	}
}
