package journal

import (
	"cmp"
	"slices"

	"github.com/nodefence/nodefence/fencing"
)

// PartsAt names the rule of safety at which a decision that was made again parts from this one, such as "S1"; it is empty
// when they are the Same. The first difference counts, because the rest follows from it: the verdict, what holds the case,
// what is done, the state. Of two that differ, the one that holds back names the rule.
func (o Outcome) PartsAt(again Outcome) string {
	if o.Same(again) {
		return ""
	}
	if o.Verdict != again.Verdict || o.Because != again.Because {
		doubter := again
		if again.Verdict == fencing.VerdictOff {
			doubter = o
		}
		return fencing.Verdict{Kind: doubter.Verdict, Reason: doubter.Because}.Rule()
	}
	if o.Held == again.Held {
		return cmp.Or(o.step(again), ruleOfIntents)
	}
	return cmp.Or(fencing.Hold{Reason: again.Held}.Rule(), fencing.Hold{Reason: o.Held}.Rule(), o.step(again), ruleOfAlerts)
}

const (
	// ruleOfTelling has a case that cannot go on say so.
	ruleOfAlerts = "S14"
	// ruleOfIntents is all that can be said of an action that this version does not know.
	ruleOfIntents = "S9"
)

// step gives the rule of what only one of them does, or else of the state into which only one comes.
func (o Outcome) step(again Outcome) string {
	for k := fencing.ActionRead; k <= fencing.ActionAskNeighbours; k++ {
		if slices.Contains(o.Actions, k.String()) != slices.Contains(again.Actions, k.String()) {
			return k.Rule()
		}
	}
	if o.State == again.State {
		return ""
	}
	return max(o.State, again.State).Rule()
}
