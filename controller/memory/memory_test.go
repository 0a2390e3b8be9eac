package memory

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// An Off after a BMC's restart may be false, so the next term must not take it for a watched power loss (S1).
func TestOnlyAnUndoubtedOffReachesTheNextTerm(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	uidOf := func(string) (string, bool) { return "uid", true }
	last := fencing.LeaseFacts{Exists: true, RenewedAt: now}
	for doubts, want := range map[fencing.Doubts]bool{
		{}:                       true,
		{HasChassis: true}:       true,
		{TroubleAt: now}:         false,
		{ContradictedSince: now}: false,
	} {
		before, next := New(uidOf), New(uidOf)
		before.Renewals.Observe("node", fencing.LeaseFacts{Exists: true, RenewedAt: now.Add(-10 * time.Second)}, now.Add(-10*time.Second))
		before.Renewals.Observe("node", last, now)
		before.Paths.Change("node", func(byPath map[string]PathState) {
			byPath["bmc"] = PathState{PathRecord: fencing.PathRecord{Doubts: doubts, OffSince: now.Add(5 * time.Second)}}
		})
		next.Continue(before)
		next.Renewals.Observe("node", last, now.Add(time.Minute))
		if got := next.Renewals.Get("node").WentOff; got != want {
			t.Errorf("with %+v: got WentOff %t, want %t", doubts, got, want)
		}
	}
}
