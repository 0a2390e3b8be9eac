package journal_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// TestDifferingDecisionsNameTheirRule replays every scenario's decisions with one setting changed. Each differing decision must
// name a rule, and the setting's own rule must be the most frequent.
func TestDifferingDecisionsNameTheirRule(t *testing.T) {
	for setting, c := range map[string]struct {
		change func(*fencing.Policy)
		rule   string
	}{
		"hold":           {func(p *fencing.Policy) { p.Hold = time.Hour }, "S1"},
		"mode":           {func(p *fencing.Policy) { p.Mode = fencing.Observe }, "S5"},
		"powerOff.after": {func(p *fencing.Policy) { p.PowerOffAfter = time.Hour }, "S5"},
		"stableFor":      {func(p *fencing.Policy) { p.StableFor = time.Hour }, "S10"},
		"holdAfter":      {func(p *fencing.Policy) { p.HoldAfter = time.Hour }, "S14"},
	} {
		named := map[string]int{}
		for _, s := range scenarioDecisions(t) {
			was := journal.OutcomeOf(s.d)
			c.change(&s.in.Policy)
			is := journal.OutcomeOf(s.in.Decide())
			rule := was.DivergingRule(is)
			if (rule == "") != was.Same(is) {
				t.Errorf("%s, %s: %s and %s diverge at %q, want a rule if and only if they differ", setting, s.file, was, is, rule)
			}
			if rule != "" {
				named[rule]++
			}
		}
		t.Log(setting, named)
		if named[c.rule] == 0 || named[c.rule] < slices.Max(slices.Collect(maps.Values(named))) {
			t.Errorf("changing %s names the rules %v, want %s most often", setting, named, c.rule)
		}
	}
}

func TestDivergingRule(t *testing.T) {
	off := journal.Outcome{State: fencing.Suspected, Verdict: fencing.VerdictOff, VerdictReason: fencing.ReasonProvedOff}
	with := func(change func(*journal.Outcome)) journal.Outcome {
		o := off
		change(&o)
		return o
	}
	tainting := with(func(o *journal.Outcome) { o.State, o.Actions = fencing.Tainting, []string{"Taint"} })
	held := func(r fencing.Reason) journal.Outcome { return with(func(o *journal.Outcome) { o.Held = r }) }
	withVerdict := func(k fencing.VerdictKind, r fencing.Reason) journal.Outcome {
		return with(func(o *journal.Outcome) { o.Verdict, o.VerdictReason = k, r })
	}
	for want, other := range map[string]journal.Outcome{
		"":    tainting,
		"S1":  withVerdict(fencing.Unverifiable, fencing.ReasonOffNotProved),
		"S2":  withVerdict(fencing.Unverifiable, fencing.ReasonUnreachable),
		"S3":  withVerdict(fencing.Misidentified, fencing.ReasonWrongMachine),
		"S4":  off,
		"S5":  held(fencing.ReasonObserveOnly),
		"S6":  held(fencing.ReasonBudget),
		"S7":  held(fencing.ReasonQuorum),
		"S8":  held(fencing.ReasonClaimed),
		"S9":  with(func(o *journal.Outcome) { o.State, o.Actions = fencing.Tainting, []string{"Taint", "OfALaterVersion"} }),
		"S10": held(fencing.ReasonForeignTaint),
		"S11": withVerdict(fencing.Contradicted, fencing.ReasonContradiction),
		"S12": withVerdict(fencing.VerdictSuspended, fencing.ReasonSuspended),
	} {
		if there, back := tainting.DivergingRule(other), other.DivergingRule(tainting); there != want || back != want {
			t.Errorf("a taint and %s diverge at %q, and in reverse at %q; want %q", other, there, back, want)
		}
	}
}
