package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestRestorePolicy checks that a machine that will start by itself still counts as off. Every verdict mentions the
// restore policy, and the timeline mentions it once.
func TestRestorePolicy(t *testing.T) {
	for _, v := range []struct {
		policy fencing.RestorePolicy
		text   string
	}{
		{fencing.RestoreAlwaysOn, "(restore policy AlwaysOn)"},
		{fencing.RestoreLastState, "(restore policy LastState)"},
		{fencing.RestoreAlwaysOff, ""},
		{fencing.RestoreUnknown, ""},
	} {
		t.Run("policy "+v.policy.String(), func(t *testing.T) {
			off := offReadings(15, 50)
			for i := range off {
				off[i].Hints.RestorePolicy = v.policy
			}
			p := policy()
			c := feed(p, fencing.Case{}, off...)
			wantState(t, c, fencing.Tainting)
			for now := 51.0; now < 54; now++ {
				c = decide(p, c, now, func(o *fencing.Observation) {
					o.Node.Taint = fencing.TaintFacts{Present: true, Case: c.Name, BootID: "boot-1"}
				}).Case
				count := strings.Count(c.Verdict.Message, "starts by itself")
				if want := v.text != ""; count > 1 || (count == 1) != want || !strings.HasSuffix(c.Verdict.Message, v.text) {
					t.Errorf("%s: got the verdict %s, want the suffix %q once", c.State, c.Verdict.Message, v.text)
				}
			}
			wantState(t, c, fencing.Tainted)
			mentions := 0
			for _, e := range c.Timeline {
				if strings.Contains(e.Message, "starts by itself") {
					mentions++
					if e.Reason != fencing.ReasonTaintIntended {
						t.Errorf("the restore policy appears in the entry %s, want TaintIntended", e.Reason)
					}
				}
			}
			if want := v.text != ""; mentions > 1 || (mentions == 1) != want {
				t.Errorf("the timeline mentions the restore policy %d times, want one mention: %t", mentions, want)
			}
			if e, _ := c.Newest(); e.Hints.RestorePolicy != v.policy {
				t.Errorf("the case keeps %q, want %q", e.Hints.RestorePolicy, v.policy)
			}
		})
	}
}
