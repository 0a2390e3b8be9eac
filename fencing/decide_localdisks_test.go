package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestNoSourceMayEraseLocalDisks checks a machine whose local disks only a second provider reports. That provider has failed since.
func TestNoSourceMayEraseLocalDisks(t *testing.T) {
	seen, failed := reading(100, fencing.On), reading(105, fencing.Unknown)
	seen.Provider, seen.Hints.LocalDisks = "cloud", "its SSD"
	failed.Provider, failed.Failure.Kind = "cloud", fencing.TimedOut
	addCloud := func(c *fencing.Case, o *fencing.Observation) {
		c.Histories = append(c.Histories, fencing.PathHistory{Provider: "cloud", Readings: []*fencing.Evidence{{Reading: seen}, {Reading: failed}}})
		o.Sources = append(o.Sources, fencing.Source{Provider: "cloud", Expected: o.Sources[0].Expected, ReadOnly: true})
	}

	p, c, o := poweringOff(t)
	violation{"the final check", "S5", "erase its SSD", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
		addCloud(c, o)
	}}.try(t, p, c, o, fencing.ActionPowerOff)

	p, c = hung()
	o = unresponsive(110.2)
	running := reading(110, fencing.On)
	o.Sources[0].Reading = &running
	addCloud(&c, &o)
	if d := fencing.Decide(p, c, o); has(d, fencing.ActionPowerOff) || d.Case.Hold.Reason != fencing.ReasonLocalDisks {
		t.Errorf("got the actions %v and the hold %q, want only the hold LocalDisks", d.Actions, d.Case.Hold.Reason)
	}
}
