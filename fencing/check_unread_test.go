package fencing_test

import (
	"slices"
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

// TestBackdatedReadings checks that Decide and Check both let a new response refute a proof, even if it is dated no later
// than its path's newest reading. A webhook's cached state can be (S1, S2).
func TestBackdatedReadings(t *testing.T) {
	for name, test := range map[string]struct {
		provider string
		asked    float64
		power    fencing.PowerState
		change   func(*fencing.Source)
		proof    bool
	}{
		"Off":                               {provider: "bmc", asked: 44, power: fencing.Off, proof: true},
		"On":                                {provider: "bmc", asked: 44, power: fencing.On},
		"On with the newest reading's time": {provider: "bmc", asked: 50, power: fencing.On},
		"On before the proof":               {provider: "bmc", asked: 10, power: fencing.On, proof: true},
		"PoweringOn":                        {provider: "bmc", asked: 44, power: fencing.PoweringOn},
		"Suspended":                         {provider: "bmc", asked: 44, power: fencing.Suspended},
		"a failure": {provider: "bmc", asked: 44,
			change: func(s *fencing.Source) { s.Reading.Failure.Kind = fencing.Malformed }},
		"another machine": {provider: "bmc", asked: 44, power: fencing.Off,
			change: func(s *fencing.Source) { s.Reading.Identity.UUID = otherUUID }},
		"another path's On during the proof": {provider: "webhook", asked: 44, power: fencing.On},
		"another path's On before the proof": {provider: "webhook", asked: 10, power: fencing.On, proof: true},
		"another path's failure": {provider: "webhook", asked: 44, proof: true,
			change: func(s *fencing.Source) { s.Reading.Failure.Kind = fencing.Malformed }},
		"an outlet that is on": {provider: "webhook", asked: 44, power: fencing.On, proof: true,
			change: func(s *fencing.Source) { s.Supply = true }},
	} {
		t.Run(name, func(t *testing.T) {
			p, c, _ := tainting(t)
			p.Combine = fencing.CombineAny
			observe := func(provider string, r fencing.Reading, change func(*fencing.Source)) fencing.Observation {
				o := unresponsive(0)
				o.Now, r.Provider = r.AnsweredAt, provider
				o.Sources = append(o.Sources, fencing.Source{Provider: "webhook", Expected: o.Sources[0].Expected})
				s := &o.Sources[slices.IndexFunc(o.Sources, func(s fencing.Source) bool { return s.Provider == provider })]
				if s.Reading = &r; change != nil {
					change(s)
				}
				return o
			}
			c = fencing.Decide(p, c, observe("webhook", reading(50, fencing.Off), nil)).Case
			wantState(t, c, fencing.Tainting)

			late := reading(test.asked, test.power)
			late.AnsweredAt = at(51)
			o := observe(test.provider, late, test.change)
			if refused := fencing.Check(p, c, o, fencing.ActionTaint); (len(refused) == 0) != test.proof {
				t.Errorf("Check: got the violations %v, want a proof: %t", refused, test.proof)
			}
			c = fencing.Decide(p, c, o).Case
			if (c.Verdict.Kind == fencing.VerdictOff) != test.proof {
				t.Errorf("Decide: got %s (%s), want a proof: %t", c.Verdict.Kind, c.Verdict.Message, test.proof)
			}

			// A new proof succeeds, even if that response is delivered again.
			for _, r := range offReadings(55, 90) {
				again := observe("bmc", r, nil)
				for i, s := range o.Sources {
					if s.Reading != nil {
						again.Sources[i].Earlier, again.Sources[i].Supply = []*fencing.Reading{s.Reading}, s.Supply
					}
				}
				c = fencing.Decide(p, c, again).Case
			}
			wantState(t, c, fencing.Tainting)
		})
	}
}

// TestQueuedOnRefutesAnotherPath checks that an On ends another path's proof although that path's earlier Off readings were
// queued too, whichever path comes first (S2).
func TestQueuedOnRefutesAnotherPath(t *testing.T) {
	p := policy()
	p.Combine = fencing.CombineAny
	source := func(name string, readings ...fencing.Reading) fencing.Source {
		s := fencing.Source{Provider: name, Expected: unresponsive(0).Sources[0].Expected}
		for _, r := range readings {
			r.Provider = name
			s.Earlier = append(s.Earlier, &r)
		}
		s.Earlier, s.Reading = s.Earlier[:len(readings)-1], s.Earlier[len(readings)-1]
		return s
	}
	for _, power := range []fencing.PowerState{fencing.On, fencing.Off} {
		for _, asked := range []float64{39, 45} {
			middle := reading(asked, power)
			middle.AnsweredAt = at(46)
			bmc, webhook := source("bmc", offReadings(15, 50)...), source("webhook", reading(40, fencing.Off), middle, reading(50, fencing.Off))
			for _, sources := range [][]fencing.Source{{bmc, webhook}, {webhook, bmc}} {
				v := decide(p, fencing.Case{}, 50.2, func(o *fencing.Observation) { o.Sources = sources }).Case.Verdict
				if (v.Kind == fencing.VerdictOff) != (power == fencing.Off) {
					t.Errorf("%s first, %s dated %v: got %s (%s)", sources[0].Provider, power, asked, v.Kind, v.Message)
				}
			}
		}
	}
}

// TestBackdatedOnVoidsAConfirmation checks that an On from after a manual confirmation counts, although a failed reading is
// dated later (S2).
func TestBackdatedOnVoidsAConfirmation(t *testing.T) {
	p := policy()
	failed := func(asked float64) fencing.Reading {
		r := reading(asked, fencing.Unknown)
		r.Failure.Kind = fencing.Unreachable
		return r
	}
	requests := []fencing.Request{{Kind: fencing.RequestConfirmOff, Name: "r", ID: "1", LeaseRenewedAt: at(0), NodeUID: "uid-1", By: "operator", Why: "unplugged", At: at(50)}}
	c := feed(p, fencing.Case{}, failed(40), failed(45))
	c = decide(p, c, 50, func(o *fencing.Observation) { o.Requests, o.RereadRequests = requests, requests }).Case
	c = feed(p, c, failed(55))
	for asked, valid := range map[float64]bool{1: true, 54: false} {
		o, on := unresponsive(56), reading(asked, fencing.On)
		on.AnsweredAt, o.Sources[0].Reading, o.RereadRequests = o.Now, &on, requests
		taints, refused := has(fencing.Decide(p, c, o), fencing.ActionTaint), fencing.Check(p, c, o, fencing.ActionTaint)
		if taints != valid || (len(refused) == 0) != valid {
			t.Errorf("On dated %v: got taint %t and the violations %v, want taint %t", asked, taints, refused, valid)
		}
	}

	o, off := unresponsive(57), reading(56, fencing.Off)
	off.Hints.Conflict, off.Hints.ChassisOn = "its chassis reports On", true
	o.Sources[0].Reading, o.Sources[0].ChassisAlwaysOn, o.RereadRequests = &off, true, requests
	if refused := fencing.Check(p, c, o, fencing.ActionTaint); len(refused) > 0 || !has(fencing.Decide(p, c, o), fencing.ActionTaint) {
		t.Errorf("a chassis that always reports On: got the violations %v, want a taint", refused)
	}
}

// TestBackdatedOnRestoresNoTrust checks that only a current On clears a path's trouble and contradiction (S1, S6).
func TestBackdatedOnRestoresNoTrust(t *testing.T) {
	o := unresponsive(100)
	h := fencing.PathRecord{Power: fencing.Off, AskedAt: at(90), OffSince: at(50), Doubts: fencing.Doubts{ContradictedSince: at(50), TroubleAt: at(45)}}
	for _, asked := range []float64{10, 11, 95} {
		on := reading(asked, fencing.On)
		on.AnsweredAt = o.Now
		h = h.After(policy(), o.Sources[0], on, o.Node, o.Lease)
		if old := asked < 90; h.Contradicted() != old || h.TroubleAt.IsZero() == old {
			t.Errorf("On dated %v: got %+v, want distrust: %t", asked, h, old)
		}
	}
}
