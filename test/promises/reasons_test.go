package promises

import (
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// TestStoredReasons checks that no scenario stores a reason that the oldest baseline does not know, because that
// version would refuse the case. The current version must still read back the exact reason.
//
// A case with an active storage fence is the exception, and must be refused: the earlier version would remove the
// taint and never lift the fence.
func TestStoredReasons(t *testing.T) {
	known := lines(t, "testdata/reasons.txt")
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
			reasons := []string{s.Verdict.Reason}
			if s.Hold != nil {
				reasons = append(reasons, s.Hold.Reason)
			}
			for _, e := range s.Timeline {
				reasons = append(reasons, e.Reason)
			}
			refused := slices.DeleteFunc(reasons, func(r string) bool { return r == "" || slices.Contains(known, r) })
			if stands := d.Case.Storage.Stands(); stands != (len(refused) > 0) {
				t.Errorf("%s: the earlier version refuses the reasons %q, and a storage fence is active: %t; see config/v1alpha1/reason.go", file, refused, stands)
			}
			o := v1alpha1.FencingCase{Spec: spec, Status: s}
			if again, err := o.ToCase(); err != nil || again.Hold.Reason != d.Case.Hold.Reason || !reflect.DeepEqual(again.Storage, d.Case.Storage) {
				t.Errorf("stored hold %s with storage %+v, but read back %s with %+v (error %v)", d.Case.Hold.Reason, d.Case.Storage, again.Hold.Reason, again.Storage, err)
			}
		})
		for _, step := range steps {
			if _, err := w.Exec(step.Commands); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
		}
	}
}
