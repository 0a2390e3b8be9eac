package ui

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
)

// A hold is usually maintenance, so it does not take the heading. But the node is not protected, and keeps its warning.
func TestOverviewShowsAHeldNodeWithItsReason(t *testing.T) {
	nodes := []Node{healthyNode("node-1", ""), healthyNode("node-2", "")}
	for _, hold := range []fencing.Reason{fencing.ReasonCordoned, fencing.ReasonClaimed, fencing.ReasonLeaseMissing} {
		for warning, heading := range map[fencing.Reason]string{"": "no case is open</h1>", fencing.ReasonTrustEnds: "1 machine with a warning</h1>"} {
			s := newSite(t, &apiServer{
				machines: map[string]string{"node-1": "", "node-2": ""}, mode: "Confirm",
				held: map[string]v1alpha1.FencingMachineStatus{"node-2": viewtest.HeldMachine("node-2", hold, warning)},
			}, nodes...)
			_, got := s.get(t, Root)
			contains(t, got, heading, "Not protected", "node-2</a> would be held: "+string(hold), "1 of 2 nodes could be fenced", "node-2: held")
			if strings.Contains(got, "not checked") {
				t.Errorf("%s: the held node is shown as not checked:\n%s", hold, got)
			}
			_, got = s.get(t, Root+"/nodes?condition=held")
			contains(t, got, "1 node found", "node-2")
		}
	}
}
