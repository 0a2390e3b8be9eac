package fencing_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestReferenceMachines checks that a management path's readings of other machines determine whether its Off is a proof, in
// Decide and in Check (S6). The Off readings run from second 15 to 50.
func TestReferenceMachines(t *testing.T) {
	const long = 34 * time.Second // a long proof window that the readings satisfy
	down := fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 3, NotReady: 3}}
	for _, k := range []struct {
		name   string
		n      fencing.Neighbours
		domain fencing.DomainFacts
		hold   time.Duration
		want   bool
	}{
		{name: "no other machine reads Off", n: fencing.Neighbours{Healthy: 3}, want: true},
		{name: "a reference machine reads On", n: fencing.Neighbours{Off: 1, Healthy: 3, AskedAt: at(20), On: 1}, want: true},
		{name: "the references were read before the proof began", n: fencing.Neighbours{Off: 1, Healthy: 3, AskedAt: at(15), On: 3}, hold: long},
		{name: "no reference was queried", n: fencing.Neighbours{Off: 1, Healthy: 3}, hold: long},
		{name: "no reference responds", n: fencing.Neighbours{Off: 1, Healthy: 3, AskedAt: at(20)}},
		{name: "no reference responds, with the long window", n: fencing.Neighbours{Off: 1, Healthy: 3, AskedAt: at(20)}, hold: long, want: true},
		{name: "the only reference reads Off, and may just have failed", n: fencing.Neighbours{Off: 1, Healthy: 1, AskedAt: at(20), Pending: 1}, hold: long},
		{name: "the only reference reads Off, but is running", n: fencing.Neighbours{Off: 1, Healthy: 1, AskedAt: at(20), FalseOff: 1}, hold: long},
		{name: "one of several references reads Off, but is running", n: fencing.Neighbours{Off: 1, Healthy: 3, AskedAt: at(20), FalseOff: 1, On: 2}, want: true},
		{name: "two references read Off, but are running", n: fencing.Neighbours{Off: 1, Healthy: 9, AskedAt: at(20), FalseOff: 2, On: 7}, hold: long},
		{name: "no reference exists", n: fencing.Neighbours{Off: 3}},
		{name: "no reference exists, with the long window", n: fencing.Neighbours{Off: 3}, hold: long, want: true},
		{name: "a shared server without references", n: fencing.Neighbours{Off: 3, Server: true}, hold: long},
		{name: "a shared server reports nothing about the references", n: fencing.Neighbours{Off: 3, Server: true, Healthy: 2, AskedAt: at(20)}, hold: long},
		{name: "a shared server reports a reference as on", n: fencing.Neighbours{Off: 3, Server: true, Healthy: 2, AskedAt: at(20), On: 1}, want: true},
		{name: "the whole domain is unresponsive", domain: down},
		{name: "the whole domain is unresponsive, with the long window", domain: down, hold: long, want: true},
		{name: "a reference in another domain reads On", n: fencing.Neighbours{Off: 2, Healthy: 3, AskedAt: at(20), On: 3}, domain: down},
		{name: "the only node of a domain", domain: fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 1, NotReady: 1}}, want: true},
	} {
		t.Run(k.name, func(t *testing.T) {
			p, c, o := tainting(t)
			if k.hold > 0 {
				p.HoldDomain = k.hold
			}
			o.Sources[0].Neighbours, o.Cluster.Domain = k.n, k.domain
			if got := fencing.Check(p, c, o, fencing.ActionTaint); (len(got) == 0) != k.want || !k.want && got[0].Rule != "S6" {
				t.Errorf("Check = %v, want allowed = %t and no rule before S6", got, k.want)
			}
			r := reading(50, fencing.Off)
			o.Now, o.Sources[0].Reading = r.AnsweredAt, &r
			if d := fencing.Decide(p, almostProved(t, p), o); has(d, fencing.ActionTaint) != k.want {
				t.Errorf("Decide: got %s (%s), want taint %t", d.Case.State, d.Case.Verdict.Message, k.want)
			}
		})
	}
}

// TestOwnPowerOffNeedsNoReference checks that no reference machine is needed after nodefence's own power-off. The change
// to Off shows that the BMC reports on this machine.
func TestOwnPowerOffNeedsNoReference(t *testing.T) {
	p, c, o := fenced(t)
	o.Sources[0].Neighbours = fencing.Neighbours{Off: 3, Server: true}
	o.Cluster.Domain = fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 3, NotReady: 3}}
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Errorf("Check = %v, want no violations", got)
	}
	if d := fencing.Decide(p, c, o); !has(d, fencing.ActionTaint) {
		t.Errorf("Decide: got %s (%s), want a taint", d.Case.State, d.Case.Verdict.Message)
	}
}

// A path is contradicted from the kubelet's heartbeats in the same boot until its next On (S11). These Leases are not
// tracked, so PathRecord.inferSent dates their renewals.
func TestPathRecordWithoutSent(t *testing.T) {
	failed, other := reading(30, fencing.On), reading(30, fencing.On)
	failed.Failure.Kind, other.Identity.UUID = fencing.TimedOut, otherUUID
	off := reading(10, fencing.Off)
	for _, k := range []struct {
		name     string
		readings []fencing.Reading
		renewed  float64
		boot     string
		want     time.Time
	}{
		{"on", []fencing.Reading{reading(10, fencing.On)}, 40, "boot-1", time.Time{}},
		{"off, and the kubelet sends heartbeats", []fencing.Reading{off}, 40, "boot-1", off.AnsweredAt},
		{"counted from the first Off", []fencing.Reading{off, reading(30, fencing.Off)}, 40, "boot-1", off.AnsweredAt},
		{"off, and the last renewal was in flight", []fencing.Reading{off}, 15, "boot-1", time.Time{}},
		{"off, and started again", []fencing.Reading{off}, 40, "boot-2", time.Time{}},
		{"known to be wrong, and started again", []fencing.Reading{off, reading(30, fencing.Off)}, 40, "boot-2", off.AnsweredAt},
		{"on again", []fencing.Reading{off, reading(30, fencing.On)}, 40, "boot-1", time.Time{}},
		{"off, and it fails", []fencing.Reading{off, failed}, 40, "boot-1", off.AnsweredAt},
		{"off, and another machine is on", []fencing.Reading{off, other}, 40, "boot-1", off.AnsweredAt},
	} {
		var h fencing.PathRecord
		o := unresponsive(40)
		o.Lease = untrackedLease(0)
		for _, r := range k.readings {
			if o.Lease.SeenAt = at(k.renewed); o.Lease.SeenAt.After(r.AskedAt) {
				o.Lease.SeenAt = r.AskedAt
			}
			h = h.After(policy(), o.Sources[0], r, o.Node, o.Lease)
		}
		o.Node.BootID, o.Lease.SeenAt = k.boot, at(k.renewed)
		if got := h.CurrentDoubts(o.Node, o.Lease).ContradictedSince; !got.Equal(k.want) {
			t.Errorf("%s: WrongSince() = %s, want %s", k.name, got, k.want)
		}
	}
}

// TestDomainOutageQueriesAllProviders checks that if a whole failure domain is unresponsive, every provider is queried without
// waiting for the first to fail.
func TestDomainOutageQueriesAllProviders(t *testing.T) {
	for nodes, want := range map[int]bool{3: true, 4: false} {
		d := decide(policy(), almostProved(t, policy()), 45.5, func(o *fencing.Observation) {
			o.Cluster.Domain = fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: nodes, NotReady: 3}}
			o.Sources = append(o.Sources, fencing.Source{Provider: "hv", Expected: o.Sources[0].Expected})
		})
		if got := slices.Contains(d.Actions, fencing.Action{Kind: fencing.ActionRead, Provider: "hv"}); got != want {
			t.Errorf("3 of %d nodes are unresponsive: got a read of the second provider: %t, want %t", nodes, got, want)
		}
	}
}
