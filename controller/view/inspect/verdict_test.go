package inspect_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// TestVerdictLabel checks that only a normal proof gets another name than its stored verdict.
func TestVerdictLabel(t *testing.T) {
	for script, want := range map[string]string{
		"machine loses-power\nrun 20s":                                  "proving off",
		"policy mode=Observe\nmachine loses-power\nrun 20s":             "proving off",
		"watchdog\nbmc fails=Unreachable\nmachine loses-power\nrun 52s": "proving off",
		"machine loses-power\nrun 1m":                                   "Off",
		"bmc fails=Unreachable\nmachine loses-power\nrun 51s":           "Unverifiable",
		"kubelet stops\nrun 51s":                                        "Running",
	} {
		fc := viewtest.Play(t, "node-1", script)
		if got := inspect.VerdictLabel(fc); got != want {
			t.Errorf("got %q, want %q for:\n%s", got, want, script)
		}
	}
}

func TestStalledProofIsUnverifiable(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "machine loses-power\nrun 20s")
	fc.Status.Hold = &v1alpha1.Hold{Reason: "OffNotProved"}
	if got := inspect.VerdictLabel(fc); got != "Unverifiable" {
		t.Errorf("got %q, want the stored verdict", got)
	}
}

// TestReportOfANormalFailover checks that the stored verdict stays in the JSON form, but does not alarm a reader.
func TestReportOfANormalFailover(t *testing.T) {
	r := inspect.ReportOf(viewtest.Play(t, "node-1", viewtest.Stories["node-1"]))
	if text := r.Document().Markdown(); strings.Contains(text, "Unverifiable") || !strings.Contains(text, "proving off") {
		t.Errorf("want proving off instead of Unverifiable:\n%s", text)
	}
	stored := func(e v1alpha1.TimelineEntry) bool {
		return strings.HasPrefix(e.Message, "Unverifiable (OffNotProved): ")
	}
	if !slices.ContainsFunc(r.Timeline, stored) {
		t.Errorf("the JSON form lacks the stored message: %+v", r.Timeline)
	}
}

func TestExplainDoesNotAlarmDuringANormalProof(t *testing.T) {
	for script, want := range map[string]bool{"machine loses-power\nrun 20s": false, "bmc fails=Unreachable\nmachine loses-power\nrun 2m": true} {
		c := inspect.Cluster{Now: viewtest.Now, Cases: []*v1alpha1.FencingCase{viewtest.Play(t, "node-1", script)}}
		e, err := c.Explain("node-1")
		if text := e.Document().Text(wide); err != nil || strings.Contains(text, " NO ") != want {
			t.Errorf("got error %v, want a rule marked NO: %t\n%s", err, want, text)
		}
	}
}
