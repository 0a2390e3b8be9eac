package inspect_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// TestWaitIsNotCountedAsProof checks that the milestones, the diagram and the steps have the proof where the timeline has it.
func TestWaitIsNotCountedAsProof(t *testing.T) {
	const paused, repaired = "node paused=by_me\nmachine loses-power\nrun 10m\nnode resumed\nrun 1m", "\nmachine on\nrun until=Closed"
	for name, tt := range map[string]struct{ script, steps string }{
		"no wait":            {"machine loses-power\nrun 2m", "noticed proved detached"},
		"a pause":            {paused, "noticed proved tainted detached"},
		"a pause, repaired":  {paused + repaired, "noticed proved tainted detached"},
		"a hang":             {"policy mode=Fence\nkubelet stops\nrun 8m", "noticed waited proved detached"},
		"a hang, repaired":   {"policy mode=Fence\nkubelet stops\nrun 8m" + repaired, "noticed waited proved detached"},
		"an unreachable BMC": {"bmc fails=Unreachable\nmachine loses-power\nrun 10m\nbmc ok\nrun 5m", "noticed waited proved detached"},
	} {
		t.Run(name, func(t *testing.T) {
			fc := viewtest.Play(t, "node-1", tt.script)
			fc.Status.Workloads = []v1alpha1.WorkloadOutage{{Kind: "StatefulSet", Namespace: "shop", Name: "db", DownSince: after(0)}}
			r := inspect.ReportOf(fc)
			i := slices.IndexFunc(r.Timeline, func(e v1alpha1.TimelineEntry) bool { return strings.HasPrefix(e.Message, "Off (ProvedOff)") })
			if i < 0 {
				t.Fatalf("got no proof in the timeline %v", r.Timeline)
			}
			proved := r.Timeline[i].At.Time
			if !slices.ContainsFunc(r.Phases, func(p inspect.Phase) bool { return p.What == "the machine was proved off" && p.At.Equal(proved) }) {
				t.Errorf("got the milestones %v, want the proof at %s", r.Phases, proved)
			}
			if got, want := strings.Join(inspect.CaseDiagram(fc, viewtest.Now).Describe(), " "), "proved off at "+strings.TrimSuffix(proved.UTC().Format(time.TimeOnly), ":00"); !strings.Contains(got, want) {
				t.Errorf("the picture says %q, want %q", got, want)
			}
			var steps []string
			for _, s := range r.Workloads[0].Steps {
				steps = append(steps, s.What)
				if took, err := time.ParseDuration(s.Took); s.What == "proved" && (err != nil || took > 2*time.Minute || !s.At.Equal(proved)) {
					t.Errorf("the proof took %s until %s, want at most the longest proof window until %s", s.Took, s.At, proved)
				}
			}
			if got := strings.Join(steps, " "); got != tt.steps {
				t.Errorf("got the steps %q, want %q", got, tt.steps)
			}
		})
	}
}

func TestStepsAddUpToTheDowntime(t *testing.T) {
	fc := taintedCase()
	s, w := &fc.Status, &fc.Status.Workloads[0]
	for i, at := range []*metav1.MicroTime{s.OpenedAt, s.Taint.IntendedAt, w.ReleasedAt, s.Taint.EvacuatedAt, w.RunsSince} {
		at.Time = at.Add(time.Duration(i+1) * 700 * time.Millisecond)
	}
	o, sum := inspect.OutagesOf(fc)[0], time.Duration(0)
	for _, step := range o.Steps {
		took, err := time.ParseDuration(step.Took)
		if err != nil {
			t.Fatal(err)
		}
		sum += took
	}
	if want, err := time.ParseDuration(o.Lasted(viewtest.Now)); err != nil || sum != want {
		t.Errorf("the steps %s add up to %s, but the downtime is %s", o.Went(), sum, o.Lasted(viewtest.Now))
	}
}

func TestReportHasOneOrigin(t *testing.T) {
	for node, script := range viewtest.Stories {
		r := inspect.ReportOf(viewtest.Play(t, node, script))
		if got := r.Document().Markdown(); !strings.Contains(got, "count from the start of the failure, at 12:00:00") {
			t.Errorf("%s: the report does not state its origin:\n%s", node, got)
		}
		for _, p := range r.Phases {
			if p.What == "the node was tainted" && !strings.Contains(r.Outcome, "tainted after "+p.After) {
				t.Errorf("%s: the outcome is %q, but the milestone of the taint is at %s", node, r.Outcome, p.After)
			}
		}
	}
}

func TestReportOfAnOpenCaseNamesItsHold(t *testing.T) {
	for script, want := range map[string]string{
		"node paused=by_me\nmachine loses-power\nrun 3m":                    "not tainted: fencing is paused",
		"node paused=by_me\nmachine loses-power\nrun 3m\nask Trust\nrun 5s": "not tainted: fencing is paused",
		"policy mode=Observe\nmachine loses-power\nrun 2m":                  "mode Observe",
		"workloads stuck\nmachine loses-power\nrun 10m":                     "; pods or volumes are stuck",
		"machine loses-power\nrun 20s":                                      "not tainted yet",
	} {
		if got := inspect.ReportOf(viewtest.Play(t, "node-1", script)).Outcome; !strings.Contains(got, want) {
			t.Errorf("got the outcome %q, want %q for:\n%s", got, want, script)
		}
	}
}

func TestTimeFromAnotherDayHasItsDate(t *testing.T) {
	now := time.Date(2026, 1, 2, 0, 10, 0, 0, time.UTC)
	for ago, want := range map[time.Duration]string{5 * time.Minute: "00:05:00", 20 * time.Minute: "1 Jan 23:50:00", -24 * time.Hour: "3 Jan 00:10:00", 365 * 24 * time.Hour: "2 Jan 2025 00:10:00"} {
		if got := inspect.Clock(now.Add(-ago).In(time.FixedZone("east", 3600)), now); got != want {
			t.Errorf("%s ago: got %q, want %q", ago, got, want)
		}
	}
	fc := viewtest.Play(t, "node-1", "run 11h58m\nkubelet stops\nrun 3m\nask PowerOff\nrun 1m")
	e, err := inspect.Cluster{Now: now.Add(24 * time.Hour), Cases: []*v1alpha1.FencingCase{fc}}.Explain("node-1")
	if err != nil || !strings.Contains(e.Answer[0], "tainted it at 2 Jan 00:01:") {
		t.Errorf("got %q and error %v, want the date of the taint", e.Answer, err)
	}
	if got := inspect.ReportOf(fc).Document().Markdown(); !strings.Contains(got, "2026-01-01 23:58") || !strings.Contains(got, "| 2 Jan 00:01:") {
		t.Errorf("want a date on the times after midnight, got:\n%s", got)
	}
}
