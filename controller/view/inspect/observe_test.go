package inspect_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// failover matches a promise that nodefence will act.
var failover = regexp.MustCompile(`will taint|will power|continues automatically|(fenced|tainted) yet|proof that \S+ is off`)

// withWorkload adds a workload that is down to a case.
func withWorkload(fc *v1alpha1.FencingCase) *v1alpha1.FencingCase {
	fc.Status.Workloads = []v1alpha1.WorkloadOutage{{Kind: "StatefulSet", Namespace: "shop", Name: "db", Pods: names("db-0"), DownSince: after(0)}}
	return fc
}

// TestObserveModePromisesNothing reads the views at each stage of each kind of failure.
func TestObserveModePromisesNothing(t *testing.T) {
	notReady := []string{"51s", "55s", "70s", "4m"}
	always := append([]string{"16s", "30s", "47s"}, notReady...) // Only an Off reading stores a case before the node is NotReady.
	for failure, stages := range map[string][]string{
		"machine loses-power":                                  always,
		"policy hold=90s\nmachine loses-power":                 always,
		"kubelet stops":                                        notReady,
		"machine reset boot=1h":                                notReady,
		"bmc fails=Unreachable\nmachine loses-power":           notReady,
		"watchdog\nbmc fails=Unreachable\nmachine loses-power": notReady,
	} {
		for _, lasted := range stages {
			fc := withWorkload(viewtest.Play(t, "node-1", "policy mode=Observe\n"+failure+"\nrun "+lasted))
			c := inspect.Cluster{Now: viewtest.Now, Nodes: []inspect.Node{{Name: "node-1", Ready: "Unknown"}}, Cases: []*v1alpha1.FencingCase{fc}}
			e, err := c.Explain("node-1")
			if err != nil {
				t.Fatal(err)
			}
			views := map[string]string{
				"explain": strings.Join(e.Answer, " "), "report": strings.Join(inspect.ReportOf(fc).Document()[0].Text, " "),
				"status": c.Status().Document(c.Now).Text(wide), "namespace": inspect.OutagesIn("shop", c.Now, inspect.OutagesOf(fc)).StatusDocument().Text(wide),
			}
			for name, text := range views {
				mustState := name == "explain" || name == "report" || inspect.HoldOf(fc) == nil
				if failover.MatchString(text) || mustState && !strings.Contains(text, "Observe") {
					t.Errorf("%q after %s: %s promises a failover, or omits the mode:\n%s", failure, lasted, name, text)
				}
			}
		}
	}
}

// TestObservesOnly checks that the views claim Observe mode only if it keeps nodefence from acting.
func TestObservesOnly(t *testing.T) {
	const unreachable = "bmc fails=Unreachable\nmachine loses-power\nrun 51s\n"
	for script, want := range map[string]bool{
		"policy mode=Observe\n" + unreachable:        true,
		unreachable:                                  false,
		"policy mode=Fence\nkubelet stops\nrun 51s":  false,
		unreachable + "policy mode=Observe\nrun 30s": true,
		"policy mode=Observe\nmachine loses-power\nrun 2m\npolicy mode=Confirm\nrun 5s":                false,
		"policy mode=Observe\n" + unreachable + "run 1m\nask ConfirmOff force=true\nrun 1s":            false,
		"policy mode=Observe\nkubelet stops\nrun 80s\nkubelet starts\nrun 20s\nkubelet stops\nrun 51s": true,
	} {
		fc := viewtest.Play(t, "node-1", script)
		fc.Status.ZippedJournal = nil // The pages do not keep it.
		if got := inspect.ObservesOnly(fc); got != want {
			t.Errorf("got %t, want %t for:\n%s", got, want, script)
		}
	}
}
