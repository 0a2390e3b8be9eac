package ui

import (
	"html"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// viewsOfCase returns the plain text of each view of an open case.
func viewsOfCase(t *testing.T, fc *v1alpha1.FencingCase) map[string]string {
	t.Helper()
	fc.ResourceVersion = "1"
	c := inspect.Cluster{Now: viewtest.Now, Cases: []*v1alpha1.FencingCase{fc}, Nodes: []inspect.Node{{Name: fc.Spec.NodeName}}}
	e, err := c.Explain(fc.Spec.NodeName)
	if err != nil {
		t.Fatal(err)
	}
	wide := document.Style{Width: 1000}
	views := map[string]string{"status": c.Status().Document(c.Now).Text(wide), "explain": e.Document().Text(wide)}
	kase, err := fc.ToCase()
	if err != nil {
		t.Fatal(err)
	}
	notices := message.PossiblySent(kase)
	views["notification"], err = message.Default().Text(notices[len(notices)-1].View(""))
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, &apiServer{cases: c.Cases}, healthyNode(fc.Spec.NodeName, ""))
	for name, path := range map[string]string{"overview": Root, "nodes": Root + "/nodes", "case": Root + "/cases/" + fc.Name} {
		_, body := s.get(t, path)
		views[name] = html.UnescapeString(tags.ReplaceAllString(body, ""))
	}
	return views
}

func TestEveryViewShowsTheSameNextStep(t *testing.T) {
	for name, script := range map[string]string{
		"a proof":        "machine loses-power\nrun 20s",
		"a hang":         "policy mode=Fence\nkubelet stops\nrun 60s",
		"a long wait":    "policy mode=Fence\nkubelet stops\nrun 4m",
		"a broken node":  "policy mode=Fence power-off-when-broken=true\nkubelet starts ready=False\nrun 70s",
		"a dead kubelet": "policy mode=Fence power-off-when-silent=true power-off-when-broken=true\nkubelet stops\nrun 60s",
		"a failover":     "machine loses-power\nrun 51s",
		"a recovery":     "machine loses-power\nrun 3m\nmachine on boot=20s\nrun 40s",
	} {
		fc := viewtest.Play(t, "node-1", script)
		next := inspect.NextStepOf(fc)
		for view, got := range viewsOfCase(t, fc) {
			want := next.What + ", "
			if view == "notification" && fc.Status.Hold != nil {
				want = "nodefence will power off the machine at " // The hold's message says it.
			}
			_, after, found := strings.Cut(got, want[1:]) // A view may begin a sentence with it.
			if at := next.By.Format("15:04:05 UTC"); !found || !strings.Contains(after[:min(len(after), 40)], at) {
				t.Errorf("%s, %s: want %q with the time %s, got:\n%s", name, view, want, at, got)
			}
		}
	}
}

func TestNoViewAlarmsAfterAFailover(t *testing.T) {
	const hang = "policy mode=Fence recover=PowerOn\nkubelet stops\nrun until=Tainted\n"
	for name, script := range map[string]string{
		"the machine stays off":  "machine loses-power\nrun 20m",
		"it does not boot":       "machine loses-power\nrun 2m\nmachine on boot=24h\nrun 20m",
		"it returns broken":      "machine loses-power\nrun 2m\nmachine on boot=30s ready=False\nrun 20m",
		"it is being powered on": hang + "run 20s",
	} {
		for view, got := range viewsOfCase(t, viewtest.Play(t, "node-1", script)) {
			for _, alarm := range []string{"still be writing", "Affected:", "attention", "What to do:"} {
				if strings.Contains(got, alarm) {
					t.Errorf("%s, %s: got %q in:\n%s", name, view, alarm, got)
				}
			}
		}
	}
}

// A hold needs attention in the views if and only if it pages. Mode Observe never pages, but only an operator can fail over.
func TestOnlyHoldsThatPageNeedAttention(t *testing.T) {
	for _, why := range fencing.Reasons() {
		if why.HoldAlert() == "" {
			continue
		}
		fc := openCase("node-1")
		fc.Status.Timeline = fc.Status.Timeline[1:]
		fc.Status.Hold.Reason, fc.Status.Hold.Remedy = string(why), why.Remedy("node-1")
		want := fencing.Hold{Reason: why}.Alert(viewtest.Now).Severity > fencing.Info || why == fencing.ReasonStorm || why == fencing.ReasonObserveOnly
		views := viewsOfCase(t, fc)
		for view, marker := range map[string]string{"status": "Details:", "overview": "Needs attention", "case": "What to do:"} {
			if got := strings.Contains(views[view], marker); got != want {
				t.Errorf("%s, %s: got %q: %t, want %t", why, view, marker, got, want)
			}
		}
	}
}

// A case keeps its page open until the taint. Its hold must not make a view ask for a power-off that has happened.
func TestNoViewAsksForAPowerOffDuringTheProof(t *testing.T) {
	const hang = "kubelet stops\nrun 3m\n"
	for name, script := range map[string]string{
		"the command is in progress": "policy mode=Fence\n" + hang + "run until=PoweringOff",
		"after the wait":             "policy mode=Fence\n" + hang + "run until=PoweringOff\nrun 8s",
		"after a request":            hang + "ask PowerOff\nrun 8s",
		"a broken node":              "policy mode=Fence power-off-when-broken=true\nkubelet starts ready=False\nrun 100s\nrun until=PoweringOff\nrun 8s",
		"an operator's own":          hang + "machine loses-power\nrun 32s",
		"a BMC that has returned":    "bmc fails=Unreachable\nmachine loses-power\nrun 3m\nbmc ok\nrun 32s",
	} {
		fc := viewtest.Play(t, "node-1", script)
		if fc.Status.Taint != nil || fc.Status.Hold == nil && name != "a broken node" {
			t.Fatalf("%s: got the taint %v and the hold %v, want only a hold", name, fc.Status.Taint, fc.Status.Hold)
		}
		views := viewsOfCase(t, fc)
		delete(views, "notification") // It is the page, which stays open.
		for view, got := range views {
			got, _, _ = strings.Cut(got, "Timeline (newest first)")
			for _, stale := range []string{"attention", "To do:", "What to do:", "power it off", "is waiting before", "(blocked)", "no longer blocked", "nodefence fence", "confirm-off"} {
				if strings.Contains(got, stale) {
					t.Errorf("%s, %s: got %q in:\n%s", name, view, stale, got)
				}
			}
			if !strings.Contains(got, "will taint the node once that is proved") {
				t.Errorf("%s, %s: want the proof as the next step, got:\n%s", name, view, got)
			}
		}
	}
}

func TestPowerOffThatDoesNotHelpStillNeedsAttention(t *testing.T) {
	const sent = "policy mode=Fence\nkubelet stops\n"
	for name, script := range map[string]string{
		"it is ignored":         sent + "poweroff ignored=true\nrun 9m",
		"the BMC is lost":       sent + "run 3m\nrun until=PoweringOff\nrun 2s\nbmc fails=Unreachable\nrun 1m",
		"the node is paused":    sent + "run 3m\nrun until=PoweringOff\nrun 2s\nnode paused=by_me\nrun 5s",
		"paused during a proof": "node paused=by_me\nmachine loses-power\nrun 2m",
	} {
		views := viewsOfCase(t, viewtest.Play(t, "node-1", script))
		for view, marker := range map[string]string{"status": "Details:", "overview": "Needs attention", "case": "What to do:"} {
			if !strings.Contains(views[view], marker) {
				t.Errorf("%s, %s: want %q, got:\n%s", name, view, marker, views[view])
			}
		}
	}
}

// Wherever a view gives a command, it gives the whole remedy with its safety conditions first, and only once.
func TestEveryViewGivesTheCommandWithItsConditions(t *testing.T) {
	for script, want := range map[string][]string{
		"kubelet stops\nrun 3m":                              {"Repair the machine or power it off", "To power it off now (add --power-on to start it again), run:", "nodefence fence node-1 --reason WHY"},
		"policy mode=Fence\nkubelet stops\nrun 4m":           {"wait for the power-off", "Only if the machine is not booting", "nodefence fence node-1 --reason WHY"},
		"bmc fails=Unreachable\nmachine loses-power\nrun 3m": {"Check that the BMC", "Only if it is off, run:", "nodefence confirm-off node-1 --reason WHY"},
	} {
		fc := viewtest.Play(t, "node-1", script)
		views := viewsOfCase(t, fc)
		views["JSON"] = inspect.Cluster{Cases: []*v1alpha1.FencingCase{fc}}.Status().OpenCases[0].Next
		for _, view := range []string{"status", "JSON", "overview", "case"} {
			inOrder(t, views[view], want...)
			if n := strings.Count(views[view], want[0]); n > 1 && view != "status" { // The table of status has the first step too.
				t.Errorf("%s: got %q %d times in:\n%s", view, want[0], n, views[view])
			}
		}
	}
}

func TestBrokenNodeIsNoSignOfAMissingLeader(t *testing.T) {
	for want, n := range map[string]Node{
		"1 node is NotReady, but sending heartbeats": {Name: "node-1", Ready: fencing.ReadyFalse},
		"until Kubernetes marks a node NotReady":     {Name: "node-1", Ready: fencing.ReadyTrue, Late: true},
	} {
		if _, got := newSite(t, &apiServer{}, n).get(t, Root); !strings.Contains(got, want) || strings.Contains(got, "no leader") {
			t.Errorf("want %q, and no doubt about the leader, got:\n%s", want, got)
		}
	}
}

// A reload would empty the search field, and close a phone's keyboard.
func TestPageWithAFormDoesNotReload(t *testing.T) {
	s := newSite(t, &apiServer{machines: map[string]string{"node-1": ""}}, healthyNode("node-1", ""))
	for _, path := range []string{Root, Root + "/nodes", Root + "/nodes?text=node", Namespaces + "shop"} {
		if _, got := s.get(t, path); strings.Contains(got, "<input") == strings.Contains(got, `http-equiv="refresh"`) {
			t.Errorf("%s: want either a form or a reload, got:\n%s", path, got)
		}
	}
}

func TestWorkloadWithOtherPodsIsDegraded(t *testing.T) {
	for name, tt := range map[string]struct {
		failed    []string
		want, not string
	}{
		"one of three nodes": {[]string{"node-1"}, "degraded", "down"},
		"all three nodes":    {[]string{"node-1", "node-2", "node-3"}, "down", "degraded"},
	} {
		api := &apiServer{}
		for _, node := range tt.failed {
			fc := openCase(node)
			fc.Status.Workloads = []v1alpha1.WorkloadOutage{{
				Kind: "Deployment", Namespace: "shop", Name: "web", Pods: v1alpha1.Names{Total: 1}, RanElsewhere: 2, DownSince: &metav1.MicroTime{Time: time.Now()},
				Running: int32(3 - len(tt.failed)),
			}}
			fc.Status.Namespaces = "shop"
			api.cases = append(api.cases, fc)
		}
		s := newSite(t, api)
		for path, summary := range map[string]string{Root: "1 workload is ", Namespaces + "shop": "shop: 1 workload "} {
			_, got := s.get(t, path)
			if !strings.Contains(got, summary+tt.want) || strings.Contains(got, inspect.Capitalize(tt.not)) {
				t.Errorf("%s, %s: want the workload %s, got:\n%s", name, path, tt.want, got)
			}
		}
	}
}
