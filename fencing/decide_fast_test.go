package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestForceDelete checks that pods are force-deleted only while the machine is still proved off. The proof at the time
// of the taint is not enough (S1).
func TestForceDelete(t *testing.T) {
	failed := reading(55, fencing.Unknown)
	failed.Failure.Kind = fencing.TimedOut
	for _, k := range []struct {
		name    string
		reading fencing.Reading
		second  float64
		want    bool
	}{
		{"the proof continues", reading(55, fencing.Off), 55.1, true},
		{"the proof is stale", reading(55, fencing.Off), 65.1, false},
		{"the proof restarts after a gap", reading(70, fencing.Off), 70.1, false},
		{"its provider fails", failed, 55.1, false},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, c, see := tainted(t)
			p.Fast = true
			o := see(k.second)
			o.Sources[0].Reading, o.Workloads = &k.reading, lingering
			d := fencing.Decide(p, c, o)
			if got := has(d, fencing.ActionForceDelete); got != k.want {
				t.Errorf("got force-delete %t (%s), want %t", got, d.Case.Verdict.Message, k.want)
			}
			if got := fencing.Check(p, d.Case, o, fencing.ActionForceDelete); (len(got) == 0) != k.want {
				t.Errorf("Check = %v, want allowed = %t", got, k.want)
			}
		})
	}
}
