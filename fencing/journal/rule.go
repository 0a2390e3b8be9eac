package journal

import (
	"cmp"
	"math"
	"slices"

	"github.com/nodefence/nodefence/fencing"
)

// DivergingRule returns the safety rule, such as "S1", at which a replayed outcome diverges from o, or ""
// if they are the Same. It compares the verdict, hold, actions and state, in that order, because
// each follows from those before. The more cautious outcome determines the rule.
func (o Outcome) DivergingRule(again Outcome) string {
	if o.Same(again) {
		return ""
	}
	if o.Verdict != again.Verdict || o.VerdictReason != again.VerdictReason {
		doubter := again
		if again.Verdict == fencing.VerdictOff {
			doubter = o
		}
		return fencing.Verdict{Kind: doubter.Verdict, Reason: doubter.VerdictReason}.Rule()
	}
	if o.Held == again.Held {
		return cmp.Or(o.step(again), ruleOfIntents)
	}
	return cmp.Or(fencing.Hold{Reason: again.Held}.Rule(), fencing.Hold{Reason: o.Held}.Rule(), o.step(again), ruleOfAlerts)
}

const (
	// ruleOfAlerts requires that a blocked case is reported.
	ruleOfAlerts = "S14"
	// ruleOfIntents is the fallback for an action that this version does not know.
	ruleOfIntents = "S9"
)

// step returns the rule of an action that only one outcome has, or else of the later of two
// different states.
func (o Outcome) step(again Outcome) string {
	for k := range fencing.ActionKind(math.MaxUint8) {
		if slices.Contains(o.Actions, k.String()) != slices.Contains(again.Actions, k.String()) {
			return k.Rule()
		}
	}
	if o.State == again.State {
		return ""
	}
	return max(o.State, again.State).Rule()
}
