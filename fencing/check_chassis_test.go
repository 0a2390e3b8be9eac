package fencing_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestCheckNeedsAKnownChassisToConfirm checks that Check, without the help of Decide, refuses an Off that a known chassis has not
// confirmed.
func TestCheckNeedsAKnownChassisToConfirm(t *testing.T) {
	const refusal = "has not confirmed the Off"
	p, c, o := tainting(t)
	o.Sources[0].HasChassis = true
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Fatalf("got the violations %v for a chassis that agrees, want none", got)
	}
	for _, e := range c.Histories[0].Readings {
		e.Hints.ChassisUnread = true
	}
	o.Sources[0].HasChassis = false
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Fatalf("got the violations %v without a known chassis, want none", got)
	}
	for _, v := range []violation{
		{"known from the FencingMachine", "S2", refusal, func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].HasChassis = true
		}},
		{"known from a reading of the case", "S2", refusal, func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			first := c.Histories[0].Readings[0]
			first.Power, first.Hints = fencing.On, fencing.Hints{ChassisPowered: true}
		}},
	} {
		v.try(t, p, c, o, fencing.ActionTaint)
	}
}

// TestCheckSearchesTheHistoryForTheChassis checks which earlier reading may confirm the Off readings that lack the chassis.
func TestCheckSearchesTheHistoryForTheChassis(t *testing.T) {
	type change = func(*fencing.Evidence)
	agrees := func(e *fencing.Evidence) { e.Hints = fencing.Hints{} }
	disagrees := func(e *fencing.Evidence) { e.Hints = fencing.Hints{Conflict: "the chassis reports On"} }
	ofAnotherMachine := func(e *fencing.Evidence) { agrees(e); e.Match = fencing.IdentityMismatch }
	failed := func(e *fencing.Evidence) { e.Power, e.Failure.Kind = fencing.Unknown, fencing.TimedOut }
	on := func(e *fencing.Evidence) { e.Power = fencing.On }
	fullHistory := slices.Repeat([]change{func(*fencing.Evidence) {}}, fencing.MaxReadings)
	for name, k := range map[string]struct {
		earlier []change
		// awaited is the case's own record that the chassis has yet to agree.
		awaited, confirmed bool
	}{
		"it has agreed":                       {earlier: []change{agrees}, confirmed: true},
		"it has agreed before a failure":      {earlier: []change{agrees, failed}, confirmed: true},
		"it has agreed before an On":          {earlier: []change{agrees, on}},
		"it has disagreed since":              {earlier: []change{agrees, disagrees}},
		"another machine's has agreed":        {earlier: []change{ofAnotherMachine}},
		"a full history has dropped it":       {earlier: fullHistory, confirmed: true},
		"a full history is still awaiting it": {earlier: fullHistory, awaited: true},
	} {
		p, c, o := tainting(t)
		o.Sources[0].HasChassis = true
		history := &c.Histories[0]
		history.AwaitsChassis = k.awaited
		for _, e := range history.Readings {
			e.Hints.ChassisUnread = true
		}
		first := *history.Readings[0]
		for i, apply := range k.earlier {
			e := first
			apply(&e)
			history.Readings = slices.Insert(history.Readings, i, &e)
		}
		got := fencing.Check(p, c, o, fencing.ActionTaint)
		refused := slices.ContainsFunc(got, func(v fencing.Violation) bool { return strings.Contains(v.Error(), "has not confirmed the Off") })
		if refused == k.confirmed {
			t.Errorf("%s: got the violations %v, want a confirmed Off: %t", name, got, k.confirmed)
		}
	}
}
