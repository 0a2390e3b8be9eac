package fencing_test

import (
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
