package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// twoPaths returns a case with an intent to taint, in which two providers both prove the machine off.
func twoPaths(t *testing.T) (fencing.Policy, fencing.Case, fencing.Observation) {
	t.Helper()
	p, c, o := tainting(t)
	p.Combine = fencing.CombineAny
	second := c.Clone().Histories[0]
	second.Provider, second.Streak.Provider = "hv", "hv"
	for _, e := range second.Readings {
		e.Provider = "hv"
	}
	c.Histories = append(c.Histories, second)
	o.Sources = append(o.Sources, fencing.Source{Provider: "hv", Expected: o.Sources[0].Expected})
	return p, c, o
}

// TestCheckCombinesPaths checks that Check combines several providers from their readings alone, regardless of what Decide
// stored (S1, S2, S3).
func TestCheckCombinesPaths(t *testing.T) {
	reports := func(c *fencing.Case, power fencing.PowerState, second float64) {
		w := &c.Histories[1]
		r := reading(second, power)
		r.Provider = "hv"
		w.Readings, w.Streak = append(w.Readings[:2:2], &fencing.Evidence{Reading: r}), fencing.Streak{}
	}
	clearSecond := func(c *fencing.Case) { c.Histories[1].Readings, c.Histories[1].Streak = nil, fencing.Streak{} }
	all := func(p *fencing.Policy) { p.Combine = fencing.CombineAll }
	for _, k := range []struct {
		name    string
		message string // empty if Check must pass
		change  func(*fencing.Policy, *fencing.Case, *fencing.Observation)
	}{
		{"both prove it", "", func(*fencing.Policy, *fencing.Case, *fencing.Observation) {}},
		{"all: both prove it", "", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { all(p) }},
		{"any: the second has no readings", "", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { clearSecond(c) }},
		{"any: the first has no readings", "", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Histories[0].Readings = nil }},
		{"all: the second has no readings", "hv: the latest reading does not show the correct machine as off", func(p *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { all(p); clearSecond(c) }},
		{"all: the first has no readings", "bmc: the latest reading does not show the correct machine as off", func(p *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			all(p)
			c.Histories[0].Readings = nil
		}},
		{"all: the second was never queried", "hv: the latest reading does not show the correct machine as off", func(p *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			all(p)
			c.Histories = c.Histories[:1]
		}},
		{"all: the second has no address", "hv: the latest reading does not show the correct machine as off", func(p *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			all(p)
			o.Sources[1].Unaddressed = "no address"
		}},
		{"an invalid combination is as strict as all", "hv", func(p *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { p.Combine = 9; clearSecond(c) }},
		{"no providers", "cannot be queried", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Sources = nil }},
		{"the node has no group", "no group", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Unaddressed = "no group" }},
		{"the second reported On after the first reported Off", "S2: hv reported On after bmc first reported Off", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { reports(c, fencing.On, 20) }},
		{"the second reports Suspended", "S2: hv reported Suspended", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { reports(c, fencing.Suspended, 50) }},
		{"the second reports PoweringOff", "S2: hv reported PoweringOff", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { reports(c, fencing.PoweringOff, 50) }},
		{"the second reports Off, and its chassis On", "S2: hv reported Off its chassis says On", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			reports(c, fencing.Off, 50)
			c.Histories[1].Readings[2].Hints = fencing.Hints{Conflict: "its chassis says On", ChassisOn: true}
		}},
		{"the second's chassis always reports On, and its BMC may have restarted", "S2: hv: the chassis always reports On", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.Sources[1].ChassisAlwaysOn = true
			for i, e := range c.Histories[1].Readings {
				again := *e
				again.Hints.ChassisOn = true
				c.Histories[1].Readings[i] = &again
			}
		}},
		{"the second's chassis always reports On, and it reports Unknown", "S2: bmc: the chassis always reports On", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.Sources[1].ChassisAlwaysOn = true
			reports(c, fencing.Unknown, 50)
		}},
		{"an outlet needs no uptime of that BMC", "", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Supply, o.Sources[1].ChassisAlwaysOn = true, true
			reports(c, fencing.Unknown, 50)
		}},
		{"the second reports Unknown", "", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { reports(c, fencing.Unknown, 50) }},
		{"the second reported On before the proof", "", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[1].Readings = nil
			setSecondReading(c, fencing.On, 15)
		}},
		{"an outlet is on", "", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.Sources[1].Supply = true
			reports(c, fencing.On, 50)
		}},
		{"the second reported On with an unproved identity", "S2: hv reported On", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			reports(c, fencing.On, 50)
			o.Sources[1].Expected = fencing.Expectation{}
		}},
		{"the second reported On with an unproved identity that is allowed", "S2: hv reported On", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			reports(c, fencing.On, 50)
			o.Sources[1].Expected, o.Sources[1].AllowUnproved = fencing.Expectation{}, true
		}},
		{"the second leads to another machine", "S3: hv: a different machine", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[1].Expected.UUID = otherUUID
		}},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, c, o := twoPaths(t)
			if k.message != "" {
				violation{k.name, "", k.message, k.change}.find(t, p, c, o, fencing.ActionTaint)
				return
			}
			k.change(&p, &c, &o)
			if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
				t.Errorf("got the violations %v, want none", got)
			}
		})
	}
}

// setSecondReading replaces the second provider's history with one reading.
func setSecondReading(c *fencing.Case, power fencing.PowerState, second float64) {
	r := reading(second, power)
	r.Provider = "hv"
	c.Histories[1].Readings, c.Histories[1].Streak = []*fencing.Evidence{{Reading: r}}, fencing.Streak{}
}

// TestCheckPowerOffBy checks that a provider may power a machine off only if it is not read-only and has just read the
// correct machine (S3, S5).
func TestCheckPowerOffBy(t *testing.T) {
	p, c, o := poweringOff(t)
	w := fencing.PathHistory{Provider: "pdu", Readings: c.Clone().Histories[0].Readings}
	c.Histories = append(c.Histories, w)
	o.Sources = append(o.Sources, fencing.Source{Provider: "pdu", Expected: o.Sources[0].Expected, Supply: true})
	c.PowerOff.Provider = "pdu"
	if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	last := len(w.Readings) - 1
	for _, v := range []violation{
		{"not one of the node's", "S5", "not one of the node's", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOff.Provider = "ilo" }},
		{"none", "S5", "not one of the node's", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.PowerOff.Provider = "" }},
		{"read only", "S5", "read-only", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Sources[1].ReadOnly = true }},
		{"it was not read", "S5", "pdu has never read", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Histories = c.Histories[:1] }},
		{"its own reading failed", "S5", "TimedOut", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[1].Readings[last].Failure.Kind = fencing.TimedOut
		}},
		{"its own reading is old", "S5", "old", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[1].Readings[last].AskedAt = at(80)
		}},
		{"it cannot prove the machine", "S3", "no system UUID", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[1].Expected = fencing.Expectation{}
		}},
		{"it leads to another machine", "S3", "a different machine", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[1].Expected.UUID = otherUUID
		}},
		{"the other one leads to another machine", "S3", "bmc: a different machine", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Expected.UUID = otherUUID
		}},
	} {
		v.try(t, p, c, o, fencing.ActionPowerOff)
	}
}
