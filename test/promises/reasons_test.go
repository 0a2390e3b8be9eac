package promises

import (
	"os"
	"slices"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// TestStoredReasons: the earlier version refuses a case with a reason that it does not know. So none of those that all
// scenarios come to has one, and this version reads the exact one all the same.
func TestStoredReasons(t *testing.T) {
	known := lines(t, "testdata/reasons.txt")
	stored := func(path, reason string) {
		if reason != "" && !slices.Contains(known, reason) {
			t.Errorf("%s is %s, which the earlier version refuses: say in config/v1alpha1/reason.go what it calls the same", path, reason)
		}
	}
	for _, file := range files(t, "../../../fencing/testdata/scenarios/*.txt") {
		text, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := scenario.Parse(text)
		if err := text.Close(); err != nil {
			t.Error(err)
		}
		if err != nil {
			t.Fatal(err)
		}
		w := scenario.New()
		w.Watch(func(_ journal.Input, d fencing.Decision) {
			spec, s := v1alpha1.FromCase(d.Case)
			stored("status.verdict.reason", s.Verdict.Reason)
			if s.Hold != nil {
				stored("status.hold.reason", s.Hold.Reason)
			}
			for _, e := range s.Timeline {
				stored("status.timeline[].reason", e.Reason)
			}
			o := v1alpha1.FencingCase{Spec: spec, Status: s}
			if again, err := o.ToCase(); err != nil || again.Hold.Reason != d.Case.Hold.Reason {
				t.Errorf("held for %s, and read as %s: %v", d.Case.Hold.Reason, again.Hold.Reason, err)
			}
		})
		for _, step := range steps {
			if _, err := w.Exec(step.Commands); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
		}
	}
}
