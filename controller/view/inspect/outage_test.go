package inspect_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

// lastHeartbeat is the time of the node's last heartbeat in these tests.
var lastHeartbeat = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func after(seconds int) *metav1.MicroTime {
	t := metav1.NewMicroTime(lastHeartbeat.Add(time.Duration(seconds) * time.Second))
	return &t
}

func names(all ...string) v1alpha1.Names { return v1alpha1.Names{Total: int32(len(all)), Names: all} }

// taintedCase returns the case of a node that was tainted after 50 s, with workloads in two namespaces.
func taintedCase() *v1alpha1.FencingCase {
	elsewhere := names("node-2")
	return &v1alpha1.FencingCase{
		ObjectMeta: metav1.ObjectMeta{Name: "node-1-0edef49e62"}, Spec: v1alpha1.FencingCaseSpec{NodeName: "node-1"},
		Status: v1alpha1.FencingCaseStatus{
			State: "Tainted", OpenedAt: after(15), ProvedOffAt: after(50), Taint: &v1alpha1.Taint{IntendedAt: after(50), AppliedAt: after(51), EvacuatedAt: after(60)},
			Workloads: []v1alpha1.WorkloadOutage{
				{Kind: "StatefulSet", Namespace: "shop", Name: "db", Pods: names("db-0"), DownSince: after(0), ReleasedAt: after(52), RunsSince: after(80), RunsOn: &elsewhere},
				{Kind: "Deployment", Namespace: "shop", Name: "web", Pods: names("web-1", "web-2"), DownSince: after(0), ReleasedAt: after(52), RunsSince: after(30), RunsOn: &elsewhere},
				{Kind: "StatefulSet", Namespace: "shop", Name: "queue", Pods: names("queue-0"), DownSince: after(0), ReleasedAt: after(52)},
				{Kind: "StatefulSet", Namespace: "bank", Name: "ledger", Pods: names("ledger-0"), DownSince: after(0)},
			},
		},
	}
}

// TestOutages checks the documents that a namespace's owners see after a node failure.
func TestOutages(t *testing.T) {
	fc := taintedCase()
	fc.Status.Taint.Provider = "bmc"
	o := inspect.OutagesIn("shop", lastHeartbeat.Add(5*time.Minute), inspect.OutagesOf(fc))
	o.Unread = 2
	style := document.Style{Width: 120}
	wantGolden(t, "outages.txt", o.StatusDocument().Text(style)+"\n---\n"+o.HistoryDocument().Text(style)+"\n---\n"+o.Only(inspect.OutageFilter{Case: fc.Name}).ReportDocument().Text(style))
	r := inspect.ReportOf(fc).Document().Text(style)
	for _, want := range []string{"Workloads:", "bank statefulset/ledger", "waiting for Kubernetes to delete its old pods"} {
		if !strings.Contains(r, want) {
			t.Errorf("the report does not say %q:\n%s", want, r)
		}
	}
}

// TestOutageIsOver checks that an outage ends when the workload runs again, or else some time after its case has
// closed, because the controller then stops tracking it.
func TestOutageIsOver(t *testing.T) {
	closed := func(fc *v1alpha1.FencingCase) { fc.Status.State, fc.Status.ClosedAt = "Closed", after(600) }
	for name, tt := range map[string]struct {
		change     func(*v1alpha1.FencingCase)
		at         int
		down, over int
	}{
		"open":                    {func(*v1alpha1.FencingCase) {}, 86400, 1, 2},
		"just closed":             {closed, 660, 1, 2},
		"closed long ago":         {closed, 3600, 0, 3},
		"old format, not tainted": {func(fc *v1alpha1.FencingCase) { toOldFormat(fc); fc.Status.Taint = nil }, 660, 1, 0},
		"old format, evacuated":   {toOldFormat, 660, 0, 1},
		"old format, closed":      {func(fc *v1alpha1.FencingCase) { toOldFormat(fc); closed(fc) }, 660, 0, 1},
	} {
		fc := taintedCase()
		tt.change(fc)
		o := inspect.OutagesIn("shop", after(tt.at).Time, inspect.OutagesOf(fc))
		if len(o.Down) != tt.down || len(o.Over) != tt.over {
			t.Errorf("%s: got %d down and %d over, want %d and %d", name, len(o.Down), len(o.Over), tt.down, tt.over)
		}
	}
}

// toOldFormat converts a case to the form that earlier versions stored.
func toOldFormat(fc *v1alpha1.FencingCase) {
	fc.Status.Workloads = nil
	fc.Status.Disruption = &v1alpha1.Disruption{Controllers: []v1alpha1.PodController{{Kind: "StatefulSet", Name: "shop/db", Pods: 1}}}
}

// TestOutageFilter checks the filters by workload, time and node. Workloads are named as in kubectl.
func TestOutageFilter(t *testing.T) {
	o := inspect.OutagesIn("shop", lastHeartbeat.Add(5*time.Minute), inspect.OutagesOf(taintedCase()))
	for workload, want := range map[string]int{"": 3, "db": 1, "statefulset/db": 1, "StatefulSets/db": 1, "sts/db": 1, "deploy/web": 1, "deploy/db": 0, "sts/": 2, "ledger": 0} {
		got := o.Only(inspect.OutageFilter{Workload: workload})
		if n := len(got.Down) + len(got.Over); n != want {
			t.Errorf("%q: got %d outages, want %d", workload, n, want)
		}
	}
	if got := o.Only(inspect.OutageFilter{Since: lastHeartbeat.Add(time.Minute)}); len(got.Over) != 1 || got.Over[0].Name != "db" || len(got.Down) != 1 {
		t.Errorf("filtered by time: got %+v, want db over and one workload down", got)
	}
	if got := o.Only(inspect.OutageFilter{Node: "node-2"}); len(got.Down)+len(got.Over) != 0 {
		t.Errorf("filtered by another node: got %+v, want no outages", got)
	}
}

// Neither a watchdog reset nor a manual confirmation may be shown as "proved off". A machine that was reset may be
// running again.
func TestOutageReportNamesTheProof(t *testing.T) {
	for provider, want := range map[string]string{"bmc": "proved off", "dog": "stopped by its watchdog", "": "manually confirmed off"} {
		fc := taintedCase()
		fc.Status.Taint.Provider = provider
		fc.Status.Witnesses = []v1alpha1.Witness{{Provider: "dog", Readings: []v1alpha1.Reading{{Watchdog: &v1alpha1.Watchdog{}}}}}
		got := inspect.OutagesIn("shop", lastHeartbeat.Add(5*time.Minute), inspect.OutagesOf(fc)).ReportDocument().Text(document.Style{Width: 120})
		if !strings.Contains(got, "node-1 was "+want) || provider != "bmc" && strings.Contains(got, "proved off") {
			t.Errorf("provider %q: want the node described as %s, got:\n%s", provider, want, got)
		}
	}
}

// TestOutageFollowsTheWorkload checks that a workload is shown as down for as long as the controller follows it.
func TestOutageFollowsTheWorkload(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*v1alpha1.WorkloadOutage)
		closed   bool
		down     bool
		waitsFor string
	}{
		"blocked after the case": {func(w *v1alpha1.WorkloadOutage) { w.WaitsFor = "its volume to attach" }, true, true, "its volume"},
		"deleted":                {func(w *v1alpha1.WorkloadOutage) { w.UnwantedAt = after(90) }, false, false, ""},
		"not restarted":          {func(w *v1alpha1.WorkloadOutage) { w.StaysDown = "its run strategy is Manual" }, false, true, "Manual"},
		"tolerating":             {func(w *v1alpha1.WorkloadOutage) { w.Stays = true }, false, true, "tolerates"},
		"running twice":          {func(w *v1alpha1.WorkloadOutage) { w.TwiceSince = after(70) }, false, true, "twice"},
	} {
		fc := taintedCase()
		fc.Status.Workloads = fc.Status.Workloads[3:]
		c.change(&fc.Status.Workloads[0])
		if c.closed {
			fc.Status.State, fc.Status.ClosedAt = "Closed", after(300)
		}
		if o := inspect.OutagesOf(fc)[0]; o.Down != c.down || !strings.Contains(o.WaitsFor, c.waitsFor) || !c.down && o.WaitsFor != "" {
			t.Errorf("%s: got down %t, waiting for %q; want %t and %q", name, o.Down, o.WaitsFor, c.down, c.waitsFor)
		}
	}
}
