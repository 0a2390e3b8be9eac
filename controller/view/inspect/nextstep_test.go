package inspect_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

const (
	whenBroken  = "policy mode=Fence power-off-when-broken=true\nkubelet starts ready=False\n"
	deadKubelet = "policy mode=Fence power-off-when-silent=true power-off-when-broken=true\nkubelet stops\n"
	silentHang  = "policy mode=Fence power-off-when-silent=true recover=PowerOn\nmachine hangs\n"
	hangAgain   = "run 20m\nworkloads return\nmachine hangs\n"
)

// TestNextStep checks the next step and its deadline that are shown for an open case.
func TestNextStep(t *testing.T) {
	for name, tt := range map[string]struct{ script, what, by string }{
		"being proved":       {"machine loses-power\nrun 20s", "will taint the node once that is proved", "12:00:50"},
		"in the fast lane":   {"policy fast=true\nmachine loses-power\nrun 20s", "will taint the node once that is proved", "12:00:45"},
		"before a power-off": {"policy mode=Fence\nkubelet stops\nrun 60s", "will power it off", "12:05:15"},
		"tainted":            {"machine loses-power\nrun 51s", "Kubernetes is failing over", "12:01:10"},
		"held":               {"kubelet stops\nrun 3m", "Repair the machine or power it off", "00:00:00"},
		"storage fenced":     {"policy storage-fence=rbd\nbmc fails=Unreachable\nkubelet stops\nrun 2m", "may still be running", "00:00:00"},
		"broken":             {whenBroken + "run 70s", "will power the machine off", "12:02:05"},
		"broken, left alone": {"policy mode=Fence\nkubelet starts ready=False\nrun 70s", "waiting for the node to recover", "00:00:00"},
		"broken, BMC down":   {"bmc fails=Unreachable\n" + whenBroken + "run 70s", "waiting for the node to recover", "00:00:00"},
		"hung, mode Confirm": {"kubelet stops\nrun 52s", "waiting for the node to return", "00:00:00"},
		"a long wait":        {"policy mode=Fence\nkubelet stops\nrun 4m", "wait for the power-off; unless the node recovers", "12:05:15"},
		"BMC unreachable":    {"bmc fails=Unreachable\nmachine loses-power\nrun 51s", "is querying the machine", "00:00:00"},
	} {
		c := inspect.NextStepOf(viewtest.Play(t, "node-1", tt.script))
		if by := c.By.Format("15:04:05"); !strings.Contains(c.What, tt.what) || by != tt.by {
			t.Errorf("%s: got %q by %s, want %q by %s", name, c.What, by, tt.what, tt.by)
		}
	}
}

// TestAnnouncedTimeIsKept runs each scenario further, and compares the announced time with that of the action.
func TestAnnouncedTimeIsKept(t *testing.T) {
	poweredOff := func(s *v1alpha1.FencingCaseStatus) *metav1.MicroTime { return s.PowerOff.IntendedAt }
	tainted := func(s *v1alpha1.FencingCaseStatus) *metav1.MicroTime { return s.Taint.IntendedAt }
	untainted := func(s *v1alpha1.FencingCaseStatus) *metav1.MicroTime { return s.Taint.UntaintIntendedAt }
	for name, tt := range map[string]struct {
		script string
		action func(*v1alpha1.FencingCaseStatus) *metav1.MicroTime
	}{
		"a hang":                  {"policy mode=Fence\nkubelet stops\nrun 60s", poweredOff},
		"a slow boot":             {"policy mode=Fence\nmachine reset boot=1h\nrun 2m", poweredOff},
		"a broken node":           {whenBroken + "run 70s", poweredOff},
		"a dead kubelet":          {deadKubelet + "run 60s", poweredOff},
		"beyond the hourly limit": {silentHang + hangAgain + hangAgain + "run 70s", poweredOff},
		"a power loss":            {"machine loses-power\nrun 20s", tainted},
		"a long proof":            {"policy hold=90s\nmachine loses-power\nrun 60s", tainted},
		"after a power-off":       {whenBroken + "run 2m12s", tainted},
		"a watchdog":              {"watchdog\nbmc fails=Unreachable\nmachine loses-power\nrun 52s", tainted},
		"a recovery":              {"machine loses-power\nrun 3m\nmachine on boot=20s\nrun 40s", untainted},
	} {
		t.Run(name, func(t *testing.T) {
			next := inspect.NextStepOf(viewtest.Play(t, "node-1", tt.script))
			lasts := "12m"
			if strings.Contains(tt.script, hangAgain) {
				lasts = "5m" // The next case of a flapping node would replace this one.
			}
			got := tt.action(&viewtest.Play(t, "node-1", tt.script+"\nrun "+lasts).Status).Time
			if late := got.Sub(next.By); late > 5*time.Second || late < -10*time.Second {
				t.Errorf("announced %q by %s, but it happened at %s", next.What, next.By, got)
			}
		})
	}
}

// TestBrokenNodeWithoutACase checks that the first minute of a broken node does not look like a fault of nodefence.
func TestBrokenNodeWithoutACase(t *testing.T) {
	c := inspect.Cluster{Now: viewtest.Now, Nodes: []inspect.Node{{Name: "node-1", Ready: "False"}}}
	e, err := c.Explain("node-1")
	if err != nil {
		t.Fatal(err)
	}
	for _, doc := range []document.Document{c.Status().Document(c.Now), e.Document()} {
		got := doc.Text(document.Style{Width: 1000})
		if !strings.Contains(got, inspect.BrokenAdvice) || strings.Contains(got, "nodefence is running") || strings.Contains(got, "every node is Ready") {
			t.Errorf("want only the wait for a case, got:\n%s", got)
		}
	}
}

// TestOutcomeNamesTheFault checks that the history says what failed, and counts from then.
func TestOutcomeNamesTheFault(t *testing.T) {
	const repair = "\nrun 8m\nmachine on\nrun until=Closed"
	for script, want := range map[string]string{
		"machine loses-power" + repair:                                  "power loss; tainted after 50s",
		"policy mode=Fence\nkubelet stops" + repair:                     "hang or network failure; powered off, tainted after 5m31s",
		deadKubelet + "run 1s" + repair:                                 "broken node; powered off, tainted after 2m13s",
		whenBroken + "run 1s" + repair:                                  "broken node; powered off, tainted after 2m21s",
		"machine reset boot=80s\nrun until=Suspected\nrun until=Closed": "restart; not tainted",
		"policy mode=Fence\nkubelet stops\npoweroff ignored=true\nrun 6m\nkubelet starts\nrun until=Closed": "hang or network failure; power-off attempted; not tainted",
	} {
		c := inspect.Cluster{Cases: []*v1alpha1.FencingCase{viewtest.Play(t, "node-1", script)}}
		if got := c.History(inspect.Filter{})[0].Outcome; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q for:\n%s", got, want, script)
		}
	}
}
