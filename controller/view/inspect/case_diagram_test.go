package inspect_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/diagram"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// diagramScenarios lists scenarios that are hard to draw, each with its caption.
var diagramScenarios = []struct{ what, script string }{
	{"The machine was off for a night.", "machine loses-power\nrun 9h\nmachine on\nrun until=Closed"},
	{"The node has just stopped sending heartbeats, and is still Ready.", "machine loses-power\nrun 20s"},
	{"The machine hangs and is powered off.", "policy mode=Fence\nkubelet stops\nrun until=Tainted\nrun 1m"},
	{"The machine has two management paths and a chassis that always reports On. It was manually confirmed off.",
		"policy combine=Any\nbmc chassis=On\nalso ipmi\nmachine loses-power\nrun 2m\nask ConfirmOff force=true why=it_has_no_power\nrun 1m"},
	{"A running machine was manually confirmed off.", "workloads stuck\nkubelet stops\nbmc fails=TimedOut\nrun 2m\nask ConfirmOff\nrun 30s\nkubelet starts\nrun 1m"},
	{"The BMC reports every machine as off.", "bmc wrong=true says=Off\nkubelet stops\nrun 10m"},
	{"The node came back and failed again before the taint was removed.", "machine loses-power\nworkloads stuck\nrun until=Tainted\nmachine on\nrun 2m\nmachine loses-power\nrun 4m"},
}

// shortCase returns a case that lasts 4 seconds.
func shortCase() *v1alpha1.FencingCase {
	fc := taintedCase()
	fc.Status.LeaseRenewedAt, fc.Status.OpenedAt, fc.Status.NotReadySince = after(0), after(1), after(2)
	fc.Status.Taint = &v1alpha1.Taint{Provider: "ec2", IntendedAt: after(2), AppliedAt: after(2), EvacuatedAt: after(3)}
	fc.Status.Witnesses = []v1alpha1.Witness{{Provider: "ec2", Readings: []v1alpha1.Reading{{AskedAt: *after(1), Power: "Off", Identity: "Proved"}, {AskedAt: *after(4), Power: "Off", Identity: "Proved"}}}}
	fc.Status.Timeline = []v1alpha1.TimelineEntry{{At: *after(1), Reason: "CaseOpened"}}
	fc.Status.Workloads = fc.Status.Workloads[:1]
	fc.Status.Workloads[0].RunsSince = after(4)
	return fc
}

// lastRecordedAt returns the time of the case's latest timeline entry or reading.
func lastRecordedAt(fc *v1alpha1.FencingCase) time.Time {
	newest := fc.Status.Timeline[len(fc.Status.Timeline)-1].At.Time
	for _, w := range fc.Status.Witnesses {
		for _, r := range w.Readings {
			if r.AskedAt.After(newest) {
				newest = r.AskedAt.Time
			}
		}
	}
	return newest
}

// TestDiagrams compares the diagrams with a golden file, so that a change to the drawing can be reviewed.
func TestDiagrams(t *testing.T) {
	var b strings.Builder
	add := func(what string, fc *v1alpha1.FencingCase, now time.Time) {
		fmt.Fprintf(&b, "%s\n\n%s\n\n\n", what, strings.Join(inspect.CaseDiagram(fc, now).Text(width, false), "\n"))
	}
	for _, p := range diagramScenarios {
		fc := viewtest.Play(t, "node-1", p.script)
		add(p.what, fc, lastRecordedAt(fc))
	}
	fc := shortCase()
	add("A cloud immediately reports the machine as off.", fc, lastRecordedAt(fc))
	fc = taintedCase()
	add("Some workloads run elsewhere, and others wait.", fc, lastHeartbeat.Add(5*time.Minute))
	for i := range 12 {
		w := fc.Status.Workloads[i%4]
		w.Name = fmt.Sprintf("%s-of-a-customer-with-a-long-name-%d", w.Name, i)
		fc.Status.Workloads = append(fc.Status.Workloads, w)
	}
	add("There are more workloads than lanes.", fc, lastHeartbeat.Add(5*time.Minute))
	toOldFormat(fc)
	add("An earlier version stored the case.", fc, lastHeartbeat.Add(5*time.Minute))
	fc = viewtest.Play(t, "node-1", viewtest.Stories["node-1"])
	fc.Status.ZippedJournal = nil
	fc.Status.Witnesses = nil
	add("Only a summary is kept.", fc, viewtest.Now)
	wantGolden(t, "pictures.txt", b.String())
}

// TestDiagramInDocs checks that the diagram in the manual is up to date.
func TestDiagramInDocs(t *testing.T) {
	fc := viewtest.Play(t, "node-1", viewtest.Stories["node-1"])
	elsewhere := names("node-2")
	fc.Status.Workloads = []v1alpha1.WorkloadOutage{
		{Kind: "StatefulSet", Namespace: "shop", Name: "db", Pods: names("db-0"), DownSince: after(0), RunsSince: after(69), RunsOn: &elsewhere},
	}
	wantGolden(t, "../../../../docs/images/case.svg", inspect.ReportOf(fc).Document().WithDiagram(inspect.CaseDiagram(fc, viewtest.Now)).SVG())
}

// TestDiagramOfEveryScenario draws every decision of every scenario. Spans must be in order, nothing may be in the
// future, and a machine is drawn as off only while its provider reported Off.
func TestDiagramOfEveryScenario(t *testing.T) {
	files, err := filepath.Glob("../../../fencing/testdata/scenarios/*.txt")
	if err != nil || len(files) < 100 {
		t.Fatalf("got %d scenarios and error %v, want at least 100", len(files), err)
	}
	drawn := 0
	for _, file := range files {
		script, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := scenario.Parse(strings.NewReader(string(script)))
		if err != nil {
			t.Fatal(err)
		}
		w := scenario.New()
		w.Watch(func(in journal.Input, d fencing.Decision) {
			fc := &v1alpha1.FencingCase{}
			fc.Spec, fc.Status = v1alpha1.FromCase(d.Case)
			drawn++
			checkDiagram(t, filepath.Base(file), fc, in.Observation.Now)
		})
		for _, s := range steps {
			_, _ = w.Exec(s.Commands) // The scenario tests check the output.
		}
	}
	if drawn < 1000 {
		t.Errorf("only %d pictures were drawn", drawn)
	}
}

func checkDiagram(t *testing.T, script string, fc *v1alpha1.FencingCase, now time.Time) {
	t.Helper()
	for _, l := range inspect.CaseDiagram(fc, now).Lanes {
		last := time.Time{}
		for _, s := range l.Spans {
			if s.From.Before(last) || s.To.Before(s.From) || s.To.After(now) {
				t.Errorf("%s at %s: lane %s: got span %+v, want it between %s and now", script, now, l.Title, s, last)
			}
			last = s.To
			if s.Label == "Off" {
				checkOff(t, script, fc, l.Title, s)
			}
		}
		for _, m := range l.Marks {
			if m.At.After(now) {
				t.Errorf("%s at %s: lane %s: mark %+v is in the future", script, now, l.Title, m)
			}
		}
	}
}

// checkOff checks that every reading within the span is a conclusive Off.
func checkOff(t *testing.T, script string, fc *v1alpha1.FencingCase, lane string, s diagram.Span) {
	t.Helper()
	for _, w := range fc.Status.Witnesses {
		if w.Provider+" reports" != lane {
			continue
		}
		for _, r := range w.Readings {
			if !r.AskedAt.Time.Before(s.From) && !r.AskedAt.After(s.To) && (r.Power != "Off" || r.Failure != nil || r.Conflict != "" || r.Identity != "Proved") {
				t.Errorf("%s: %s Off from %s to %s, but the reading at %s (%s) is not a conclusive Off", script, lane, s.From, s.To, r.AskedAt, r.Power)
			}
		}
	}
}
