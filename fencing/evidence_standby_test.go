package fencing_test

import (
	"slices"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// takeover is a new leader's first decision, at second 141. As a standby, it read Off from second 105 to 140.
type takeover struct {
	c fencing.Case
	o fencing.Observation
}

func newTakeover() *takeover {
	k := &takeover{o: unresponsive(141)}
	k.readOff(105, 140)
	return k
}

// readOff replaces the standby's readings with Off readings between two seconds.
func (t *takeover) readOff(from, to float64) {
	t.o.Sources[0].Standby = nil
	for _, r := range offReadings(from, to) {
		t.o.Sources[0].Standby = append(t.o.Sources[0].Standby, &r)
	}
}

// stored sets the previous leader's case. Its readings are dated long before the standby's, as by a clock that is behind.
func (t *takeover) stored(readings ...fencing.Reading) {
	t.c = feed(policy(), fencing.Case{}, readings...).TakenOver()
}

// addPath adds a second path to the same BMC, with one reading by the standby.
func (t *takeover) addPath(r fencing.Reading) {
	r.Provider = "ipmi"
	t.o.Sources[0].Host = "bmc-1"
	t.o.Sources = append(t.o.Sources, fencing.Source{Provider: "ipmi", Host: "bmc-1", Expected: t.o.Sources[0].Expected, Standby: []*fencing.Reading{&r}})
}

// decide returns the second decision. Only the first has the standby's readings.
func (t *takeover) decide() (fencing.Decision, fencing.Observation) {
	first := fencing.Decide(policy(), t.c, t.o)
	o := t.o
	o.Now, o.Sources = at(141.1), slices.Clone(o.Sources)
	for i := range o.Sources {
		o.Sources[i].Standby = nil
	}
	return fencing.Decide(policy(), first.Case, o), o
}

func unreachableAt(second float64) fencing.Reading {
	r := reading(second, fencing.Unknown)
	r.Identity, r.Failure = fencing.Identity{}, fencing.Failure{Kind: fencing.Unreachable}
	return r
}

func TestStandbyReadingsCount(t *testing.T) {
	for name, change := range map[string]func(*takeover){
		"without a case":                   func(*takeover) {},
		"in a case without readings":       func(k *takeover) { k.c = decide(policy(), fencing.Case{}, 20, nil).Case },
		"after the old leader's Off":       func(k *takeover) { k.stored(offReadings(20, 30)...) },
		"after the old leader's intent":    func(k *takeover) { k.stored(offReadings(20, 60)...) },
		"after an Off dated in the future": func(k *takeover) { k.stored(offReadings(500, 510)...) },
		"with an Off by another path":      func(k *takeover) { k.addPath(reading(140, fencing.Off)) },
		"before the new leader's own":      func(k *takeover) { r := reading(140.5, fencing.Off); k.o.Sources[0].Reading = &r },
		"next to a watchdog's readings": func(k *takeover) {
			k.stored(offReadings(20, 30)...)
			k.c.Histories = append(k.c.Histories, fencing.PathHistory{Provider: "watchdog", Readings: []*fencing.Evidence{{Reading: reading(20, fencing.Unknown)}}})
			k.o.Sources = append(k.o.Sources, fencing.Source{Provider: "watchdog", Watchdog: true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newTakeover()
			change(k)
			d, o := k.decide()
			if !has(d, fencing.ActionTaint) {
				t.Fatalf("no taint: %+v", d.Case.Verdict)
			}
			wantEqual(t, d.Case.History("bmc").Streak.CountedFrom, at(105.1))
			if violations := fencing.Check(policy(), d.Case, o, fencing.ActionTaint); len(violations) > 0 {
				t.Errorf("the final safety check refuses: %v", violations)
			}
		})
	}
}

func TestStandbyReadingsAreNoProof(t *testing.T) {
	other := reading(20, fencing.Off)
	other.Identity.UUID = otherUUID
	own := func(change func(*fencing.Reading)) func(*takeover) {
		return func(k *takeover) { change(k.o.Sources[0].Standby[0]) }
	}
	for name, change := range map[string]func(*takeover){
		"the old leader read On":             func(k *takeover) { k.stored(reading(20, fencing.On)) },
		"it read On, then Off":               func(k *takeover) { k.stored(reading(20, fencing.On), reading(25, fencing.Off)) },
		"it read On, dated in the future":    func(k *takeover) { k.stored(reading(500, fencing.On)) },
		"it read Suspended":                  func(k *takeover) { k.stored(reading(20, fencing.Suspended)) },
		"it read another machine":            func(k *takeover) { k.stored(other) },
		"its reading failed":                 func(k *takeover) { k.stored(unreachableAt(20)) },
		"its streak was broken by a gap":     func(k *takeover) { k.stored(reading(20, fencing.Off), reading(40, fencing.Off)) },
		"its history may have dropped an On": func(k *takeover) { k.stored(offReadings(0, 95)...) },
		"it knew of trouble":                 func(k *takeover) { k.stored(offReadings(20, 30)...); k.c.Histories[0].TroubleAt = at(10) },
		"it knew that the path is wrong":     func(k *takeover) { k.o.Sources[0].ContradictedSince = at(-100) },
		"it sent a power-off": func(k *takeover) {
			k.stored(offReadings(20, 30)...)
			k.c.PowerOff = fencing.PowerOffRecord{Provider: "bmc", Attempts: 1, EndedAt: at(10)}
		},
		"it distrusted the case":                func(k *takeover) { k.stored(offReadings(20, 30)...); k.c.State = fencing.Distrusted },
		"the standby read On":                   own(func(r *fencing.Reading) { r.Power = fencing.On }),
		"the standby read a conflict":           own(func(r *fencing.Reading) { r.Hints.Conflict = "the chassis is On" }),
		"the standby read another machine":      own(func(r *fencing.Reading) { r.Identity.UUID = otherUUID }),
		"the standby read no identity":          own(func(r *fencing.Reading) { r.Identity.UUID = "" }),
		"the standby read a restarted BMC":      own(func(r *fencing.Reading) { r.Hints.Uptime = 1 }),
		"another path read On":                  func(k *takeover) { k.addPath(reading(100, fencing.On)); slices.Reverse(k.o.Sources) },
		"another path failed":                   func(k *takeover) { k.addPath(unreachableAt(100)) },
		"the readings have a gap":               func(k *takeover) { s := &k.o.Sources[0]; s.Standby = slices.Delete(s.Standby, 3, 5) },
		"the readings are stale":                func(k *takeover) { k.readOff(90, 125) },
		"the readings span too little":          func(k *takeover) { k.readOff(110, 140) },
		"the Lease was renewed after the first": func(k *takeover) { k.readOff(95, 140); k.o.Lease.SeenAt = at(97) },
		"other machines read Off too": func(k *takeover) {
			k.o.Sources[0].Neighbours = fencing.Neighbours{Off: 1, Healthy: 3, On: 3, AskedAt: at(141)}
		},
		"a shared server is not verified": func(k *takeover) { k.o.Sources[0].Neighbours = fencing.Neighbours{Server: true, Healthy: 3} },
		"the new leader reads On":         func(k *takeover) { r := reading(140.5, fencing.On); k.o.Sources[0].Reading = &r },
	} {
		t.Run(name, func(t *testing.T) {
			k := newTakeover()
			change(k)
			if d, _ := k.decide(); d.Case.Verdict.Kind == fencing.VerdictOff || has(d, fencing.ActionTaint) {
				t.Errorf("the machine is proved off: %s", d.Case.Verdict.Message)
			}
		})
	}
}

// A failure lengthens the proof window of every path to the BMC, even if the old leader's clock hides it.
func TestStandbyTroubleIsKept(t *testing.T) {
	for name, stored := range map[string][]fencing.Reading{"without a case": nil, "behind newer readings": offReadings(120, 130)} {
		t.Run(name, func(t *testing.T) {
			k := newTakeover()
			k.stored(stored...)
			k.addPath(unreachableAt(110))
			d, _ := k.decide()
			for _, provider := range []string{"bmc", "ipmi"} {
				wantEqual(t, d.Case.History(provider).TroubleAt, at(110.1))
			}
		})
	}
}

// The controller does not gather a node's workloads before its case is open, and an empty node must not be tainted.
func TestStandbyReadingsDoNotActWhileOpening(t *testing.T) {
	k := newTakeover()
	k.o.Workloads = fencing.Workloads{}
	d := fencing.Decide(policy(), fencing.Case{}, k.o)
	wantState(t, d.Case, fencing.Suspected)
	if d.NextAt.After(at(141.1)) {
		t.Errorf("the next decision is at %s, want it by second 141.1", d.NextAt)
	}
}
