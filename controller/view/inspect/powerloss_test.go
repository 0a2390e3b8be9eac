package inspect_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// Without a taint, the case is still open when the machine boots again.
func TestProvedPowerLossIsNoRestart(t *testing.T) {
	const powerLoss = "machine loses-power\nrun until=Suspected\nrun 80s\nmachine on\nrun until=Closed"
	for before, want := range map[string]string{
		"": "power loss; ",
		"machine loses-power\nrun 42s\nmachine on boot=1h\nrun 3m\n":            "power loss; ",
		"kubelet stops\nrun 3m\n":                                               "hang or network failure, then off; ",
		"policy hold=3m\nkubelet stops\nrun 70s\nmachine loses-power\nrun 4m\n": "power loss; ",
	} {
		script := "policy mode=Observe\n" + before + powerLoss
		c := inspect.Cluster{Cases: []*v1alpha1.FencingCase{viewtest.Play(t, "node-1", script)}}
		if got := c.History(inspect.Filter{})[0].Outcome; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q for:\n%s", got, want, script)
		}
	}
}
