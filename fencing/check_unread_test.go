package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestUnreadAnswers: what was answered while a case waited for the API server counts like what a decision took in
// at once, in Decide and in Check: a run of Off goes on, and an On in its midst ends it (S1, S2).
func TestUnreadAnswers(t *testing.T) {
	p := policy()
	answers := func(c fencing.Case, middle fencing.PowerState) (fencing.Decision, []fencing.Violation) {
		earlier, newest := []*fencing.Reading{new(fencing.Reading), new(fencing.Reading)}, reading(65, fencing.Off)
		*earlier[0], *earlier[1] = reading(50, fencing.Off), reading(57.5, middle)
		unread := func(o *fencing.Observation) {
			o.Sources[0].Earlier, o.Sources[0].Reading = earlier, &newest
		}
		intended := decide(p, c, 50.1, func(o *fencing.Observation) { o.Sources[0].Reading = earlier[0] }).Case
		o := silent(65.2)
		unread(&o)
		return decide(p, c, 65.2, unread), fencing.Check(p, intended, o, fencing.ActionTaint)
	}
	d, refused := answers(proven(t, p), fencing.Off)
	if !has(d, fencing.ActionTaint) || len(refused) > 0 {
		t.Errorf("three answers that complete the proof: %s: %s; refused for %v", d.Case.State, d.Case.Verdict.Message, refused)
	}
	d, refused = answers(proven(t, p), fencing.On)
	if has(d, fencing.ActionTaint) || len(refused) == 0 {
		t.Errorf("an On between two of them is passed over: %s: %s; refused for %v", d.Case.State, d.Case.Verdict.Message, refused)
	}
}
