package inspect_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// TestReportExplainsTheLongWindow checks the cause during the proof, after the taint and after the case has closed.
func TestReportExplainsTheLongWindow(t *testing.T) {
	for failure, want := range map[string]string{
		"machine loses-power\nrun 1s":                                                          "",
		"policy mode=Fence\nkubelet stops\nrun 5m":                                             "",
		"policy hold=3m\nbmc fails=Unreachable\nmachine loses-power\nrun 20s\nbmc fails=":      "",
		"bmc fails=Unreachable\nmachine loses-power\nrun 20s\nbmc fails=":                      "bmc failed or restarted at 12:00:",
		"policy mode=Observe\nbmc fails=Unreachable\nmachine loses-power\nrun 20s\nbmc fails=": "bmc failed or restarted at 12:00:",
		"driver ipmi\npolicy watch-every=0s\nmachine loses-power":                              "nothing ruled out a restart",
		"domain a nodes=4 not-ready=4\nmachine loses-power":                                    "all nodes in ",
	} {
		for _, then := range []string{"run 1m", "run 5m", "run 5m\nmachine on\nrun until=Closed"} {
			r := inspect.ReportOf(viewtest.Play(t, "node-1", failure+"\n"+then))
			text := strings.Join(r.Document()[0].Text, " ")
			if explained := strings.Contains(text, "proof.holdDomain: 2m0s"); explained != (want != "") || !strings.Contains(text, want) {
				t.Errorf("want the cause %q for:\n%s\n%s\ngot: %s", want, failure, then, text)
			}
		}
	}
}

// TestReportShowsConfigurationKeys checks that the document has the file's keys and values, and the JSON form its old names.
func TestReportShowsConfigurationKeys(t *testing.T) {
	r := inspect.ReportOf(viewtest.Play(t, "node-1", "policy hold=40s\nmachine loses-power\nrun 3m"))
	doc := r.Document()
	got := map[string]string{}
	for _, row := range doc[len(doc)-1].Rows {
		got[row.Cells[0]] = row.Cells[1]
		if !regexp.MustCompile(`^[a-z]`).MatchString(row.Cells[0]) {
			t.Errorf("%s is not a key of the configuration file", row.Cells[0])
		}
	}
	for key, want := range map[string]string{"name": "workers", "mode": "Confirm", "proof.hold": "40s", "budget.maxUnhealthy": "40%", "taint.fast": "false"} {
		if got[key] != want {
			t.Errorf("%s is %q, want %q", key, got[key], want)
		}
	}
	if fields := r.Policies[0].Policy; fields["Hold"] != "40s" || len(got) != len(fields)-2 {
		t.Errorf("got %d settings for the fields %v, want one for each but the two percentages", len(got), fields)
	}
}

// TestHistoryRowHasOneOrigin checks that a case does not seem to close before its taint. It opens some time after the failure.
func TestHistoryRowHasOneOrigin(t *testing.T) {
	fc := taintedCase()
	s := &fc.Status
	s.State, s.OpenedAt, s.ClosedAt, s.Taint = "Closed", after(75), after(137), &v1alpha1.Taint{AppliedAt: after(130)}
	s.Progress = &v1alpha1.Progress{Fault: "power loss", FaultAt: after(0)}
	past := inspect.Cluster{Cases: []*v1alpha1.FencingCase{fc}}.History(inspect.Filter{})
	const want = "node-1 | 2026-01-01 12:00 | 2m17s | power loss; tainted after 2m10s"
	if got := strings.Join(inspect.HistoryDocument(past)[0].Rows[0].Cells, " | "); !strings.HasPrefix(got, want) || past[0].Lasted != "62s" {
		t.Errorf("got %q, and %s in the JSON form; want %q and 62s", got, past[0].Lasted, want)
	}
}
