package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestQueuedReadings checks that Decide and Check both count readings that arrived while the case waited for the API
// server. Off readings continue a streak, and an On between them ends it (S1, S2).
func TestQueuedReadings(t *testing.T) {
	p := policy()
	answers := func(c fencing.Case, middle fencing.PowerState) (fencing.Decision, []fencing.Violation) {
		earlier, newest := []*fencing.Reading{new(fencing.Reading), new(fencing.Reading)}, reading(65, fencing.Off)
		*earlier[0], *earlier[1] = reading(50, fencing.Off), reading(57.5, middle)
		unread := func(o *fencing.Observation) {
			o.Sources[0].Earlier, o.Sources[0].Reading = earlier, &newest
		}
		intended := decide(p, c, 50.1, func(o *fencing.Observation) { o.Sources[0].Reading = earlier[0] }).Case
		o := unresponsive(65.2)
		unread(&o)
		return decide(p, c, 65.2, unread), fencing.Check(p, intended, o, fencing.ActionTaint)
	}
	d, refused := answers(almostProved(t, p), fencing.Off)
	if !has(d, fencing.ActionTaint) || len(refused) > 0 {
		t.Errorf("three Off readings: got %s (%s) and the violations %v, want a taint", d.Case.State, d.Case.Verdict.Message, refused)
	}
	d, refused = answers(almostProved(t, p), fencing.On)
	if has(d, fencing.ActionTaint) || len(refused) == 0 {
		t.Errorf("an On between two Off readings: got %s (%s) and the violations %v, want both to refuse the taint", d.Case.State, d.Case.Verdict.Message, refused)
	}
}
