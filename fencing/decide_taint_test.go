package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestIntentIsWithdrawn checks that any one unmet condition withdraws the stored intent to taint (S4, S5, S6, S10).
func TestIntentIsWithdrawn(t *testing.T) {
	for name, change := range map[string]func(*fencing.Policy, *fencing.Observation){
		"a foreign taint":    func(_ *fencing.Policy, o *fencing.Observation) { o.Node.Taint = fencing.TaintFacts{Present: true} },
		"Ready again":        func(_ *fencing.Policy, o *fencing.Observation) { o.Node.Ready = fencing.ReadyTrue },
		"no Ready condition": func(_ *fencing.Policy, o *fencing.Observation) { o.Node.Ready = fencing.ReadyMissing },
		"paused":             func(_ *fencing.Policy, o *fencing.Observation) { o.Node.Paused = "by me" },
		"no Lease":           func(_ *fencing.Policy, o *fencing.Observation) { o.Lease.Exists = false },
		"mode Observe":       func(p *fencing.Policy, _ *fencing.Observation) { p.Mode = fencing.Observe },
		"an unknown cluster": func(_ *fencing.Policy, o *fencing.Observation) { o.Cluster.Nodes = 0 },
		"the machine on": func(_ *fencing.Policy, o *fencing.Observation) {
			r := reading(51, fencing.On)
			o.Sources[0].Reading = &r
		},
		"an unknown power state": func(_ *fencing.Policy, o *fencing.Observation) {
			r := reading(51, fencing.Unknown)
			o.Sources[0].Reading = &r
		},
		"another machine":        func(_ *fencing.Policy, o *fencing.Observation) { o.Sources[0].Expected.UUID = otherUUID },
		"the UUID is now shared": func(_ *fencing.Policy, o *fencing.Observation) { o.Sources[0].Expected.SharedUUID = true },
		"no address any more":    func(_ *fencing.Policy, o *fencing.Observation) { o.Unaddressed = "no group" },
	} {
		t.Run(name, func(t *testing.T) {
			p, c, o := tainting(t)
			o.Now = at(51.2)
			change(&p, &o)
			d := fencing.Decide(p, c, o)
			if has(d, fencing.ActionTaint) || d.Case.State == fencing.Tainting || !d.Case.Taint.IntendedAt.IsZero() {
				t.Errorf("got the state %s, taint %t and the record %+v; want the intent withdrawn", d.Case.State, has(d, fencing.ActionTaint), d.Case.Taint)
			}
		})
	}
}

// TestWithdrawnTaintKeepsItsSlot checks that a withdrawn taint keeps its budget slot for as long as an abandoned
// patch could still reach the API server (S6).
func TestWithdrawnTaintKeepsItsSlot(t *testing.T) {
	p, c, _ := tainting(t)
	paused := func(o *fencing.Observation) { o.Node.Paused = "by me" }
	d := decide(p, c, 51, paused)
	wantState(t, d.Case, fencing.Suspected)
	over := 51 + fencing.ArrivesWithin.Seconds()
	for _, k := range []struct {
		second float64
		want   bool
	}{{51, true}, {52, true}, {over - 0.1, true}, {over, false}, {over + 1, false}} {
		d = decide(p, d.Case, k.second, paused)
		if got := d.Case.InAction(); got != k.want {
			t.Errorf("after %g s: InAction() = %t, want %t", k.second-51, got, k.want)
		}
		if k.want && d.NextAt.After(at(over)) {
			t.Errorf("after %g s: got NextAt %s, want no later than %s", k.second-51, d.NextAt, at(over))
		}
	}
}

// TestOldProofIsRenewed checks that a proof that is merely stale, as after a change of leader, is neither used nor
// discarded before the next reading.
func TestOldProofIsRenewed(t *testing.T) {
	p, c, _ := tainting(t)
	d := decide(p, c, 61, nil)
	wantState(t, d.Case, fencing.Tainting)
	if has(d, fencing.ActionTaint) || !has(d, fencing.ActionRead) {
		t.Errorf("got taint %t, read %t; want only a read", has(d, fencing.ActionTaint), has(d, fencing.ActionRead))
	}
	exact := p
	exact.Readings = c.Histories[0].Streak.Count
	wantState(t, decide(exact, c, 61, nil).Case, fencing.Tainting)
	short := feed(p, d.Case, reading(62, fencing.Off)) // after a gap: a streak of one
	wantState(t, short, fencing.Suspected)
}

// TestHeartbeatsRefuteOff checks that two renewals in one boot between two Off readings of a tainted machine are a contradiction, whatever
// else differs between the readings (S11). The Leases are not tracked, so Case.inferSent counts their renewals.
func TestHeartbeatsRefuteOff(t *testing.T) {
	for _, k := range []struct {
		name   string
		second float64
		change func(*fencing.Reading)
	}{
		{"at the next reading", 85, func(*fencing.Reading) {}},
		{"much later", 300, func(*fencing.Reading) {}},
		{"at another address", 85, func(r *fencing.Reading) { r.Address = "https://bmc-2" }},
		{"after a reset", 85, func(r *fencing.Reading) { r.Hints.LastReset = at(70) }},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, c, see := tainted(t)
			first := reading(55, fencing.Off)
			o := see(55.1)
			o.Lease = untrackedLease(0)
			o.Sources[0].Reading = &first
			c = fencing.Decide(p, c, o).Case
			r := reading(k.second, fencing.Off)
			k.change(&r)
			o = see(k.second + 0.1)
			o.Sources[0].Reading = &r
			o.Lease = untrackedLease(60)
			between := o
			between.Now, between.Sources = at(60), see(60).Sources
			c = fencing.Decide(p, c, between).Case
			if c.State == fencing.Distrusted {
				t.Fatal("distrusted for one renewal, which may have been in flight")
			}
			o.Lease = untrackedLease(70)
			d := fencing.Decide(p, c, o)
			if d.Case.State != fencing.Distrusted {
				t.Errorf("got the state %s, want Distrusted", d.Case.State)
			}
		})
	}
}
