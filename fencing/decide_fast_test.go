package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestForceDelete: pods are deleted by force only while the machine is proved off still, and not because it
// was when the node was tainted (S1).
func TestForceDelete(t *testing.T) {
	failed := reading(55, fencing.Unknown)
	failed.Failure.Kind = fencing.TimedOut
	for _, k := range []struct {
		name    string
		reading fencing.Reading
		second  float64
		want    bool
	}{
		{"the proof goes on", reading(55, fencing.Off), 55.1, true},
		{"it has grown old", reading(55, fencing.Off), 65.1, false},
		{"it begins anew after a gap", reading(70, fencing.Off), 70.1, false},
		{"its provider fails", failed, 55.1, false},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, c, see := tainted(t)
			p.Fast = true
			o := see(k.second)
			o.Sources[0].Reading, o.Workloads = &k.reading, lingering
			d := fencing.Decide(p, c, o)
			if got := has(d, fencing.ActionForceDelete); got != k.want {
				t.Errorf("deleted by force %t: %s", got, d.Case.Verdict.Message)
			}
			if got := fencing.Check(p, d.Case, o, fencing.ActionForceDelete); (len(got) == 0) != k.want {
				t.Errorf("Check: %v", got)
			}
		})
	}
}
