package journal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
)

// Input holds the arguments of fencing.Decide.
type Input struct {
	Policy      fencing.Policy      `json:"Policy"`
	Case        fencing.Case        `json:"Case"`
	Observation fencing.Observation `json:"Observation"`
}

// Decide calls fencing.Decide with the input.
func (i Input) Decide() fencing.Decision {
	return fencing.Decide(i.Policy, i.Case, i.Observation)
}

// Decision is one record of a journal.
type Decision struct {
	Input
	Outcome Outcome `json:"Outcome"`
}

// Outcome summarises the result of a decision.
type Outcome struct {
	State   fencing.CaseState   `json:"State"`
	Verdict fencing.VerdictKind `json:"Verdict"`
	// VerdictReason is the verdict's reason.
	VerdictReason fencing.Reason `json:"Because"`
	// Held is the hold's reason, or empty.
	Held fencing.Reason `json:"Held"`
	// Actions names the actions, except readings and alerts.
	Actions []string `json:"Actions"`
	// NewEntries lists the reasons of the new timeline entries.
	NewEntries []fencing.Reason `json:"Said"`
}

// OutcomeOf summarises a decision.
//
//nolint:gocritic // a decision is a value
func OutcomeOf(d fencing.Decision) Outcome {
	o := Outcome{State: d.Case.State, Verdict: d.Case.Verdict.Kind, VerdictReason: d.Case.Verdict.Reason, Held: d.Case.Hold.Reason}
	for _, a := range d.Actions {
		if a.Kind != fencing.ActionRead && a.Kind != fencing.ActionAlert {
			o.Actions = append(o.Actions, a.Kind.String())
		}
	}
	for _, e := range d.Entries {
		o.NewEntries = append(o.NewEntries, e.Reason)
	}
	return o
}

// String returns the outcome in one line.
func (o Outcome) String() string {
	text := fmt.Sprintf("%s; %s (%s)", o.State, o.Verdict, o.VerdictReason)
	if o.Held != "" {
		text += "; held for " + string(o.Held)
	}
	if len(o.Actions) > 0 {
		text += "; → " + strings.Join(o.Actions, ", ")
	}
	return text
}

// Same reports whether two outcomes are equal apart from NewEntries, which may differ between versions.
func (o Outcome) Same(other Outcome) bool {
	return o.State == other.State && o.Verdict == other.Verdict && o.VerdictReason == other.VerdictReason && o.Held == other.Held &&
		slices.Equal(o.Actions, other.Actions)
}

// ShouldRecord reports whether a decision should be recorded: it added a timeline entry or changed the
// state. Most decisions only add a reading, which the next recorded decision includes.
//
//nolint:gocritic // by value, as Decide
func ShouldRecord(before fencing.Case, d fencing.Decision) bool {
	return len(d.Entries) > 0 || d.Case.State != before.State
}
