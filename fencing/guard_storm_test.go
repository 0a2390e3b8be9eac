package fencing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestStormBounds checks that Decide and Check block for exactly as long as a storm's cooldown or a stale view of the
// cluster lasts. A cooldown blocks only power-offs, and a stale view also blocks taints (S6).
func TestStormBounds(t *testing.T) {
	p, on := hung()
	for _, k := range []struct {
		name  string
		calm  time.Duration // how long the block lasts
		since func(*fencing.ClusterFacts, time.Time)
		all   bool // whether it is a stale view, which also blocks taints but sets no hold
	}{
		{"cooldown", p.Budget.Cooldown, func(cl *fencing.ClusterFacts, at time.Time) { cl.StormSeenAt = at }, false},
		{"connection regained", fencing.UnresponsiveAfter, func(cl *fencing.ClusterFacts, at time.Time) { cl.RegainedAt = at }, true},
	} {
		for _, left := range []time.Duration{time.Millisecond, 0} {
			d := decideAfterOn(p, on, 110, func(o *fencing.Observation) { k.since(&o.Cluster, o.Now.Add(left-k.calm)) })
			if storm := d.Case.Hold.Reason == fencing.ReasonStorm; storm != (left > 0 && !k.all) || has(d, fencing.ActionPowerOff) == (left > 0) {
				t.Errorf("%s, %s left: held for %q, want the power-off blocked: %t", k.name, left, d.Case.Hold.Reason, left > 0)
			}
			if left > 0 && d.NextAt.After(at(110.1).Add(left)) {
				t.Errorf("%s: got NextAt %s, want it by the end of the block", k.name, d.NextAt)
			}
			fence, c, o := poweringOff(t)
			k.since(&o.Cluster, o.Now.Add(left-k.calm))
			if got := fencing.Check(fence, c, o, fencing.ActionPowerOff); (len(got) > 0) != (left > 0) || len(got) > 0 && got[0].Rule != "S6" {
				t.Errorf("%s, %s left: Check = %v, want a violation of S6: %t", k.name, left, got, left > 0)
			}
		}
		for _, left := range []time.Duration{time.Millisecond, 0} {
			holds := left > 0 && k.all
			d := decide(p, almostProved(t, p), 50.1, func(o *fencing.Observation) {
				r := reading(50, fencing.Off)
				o.Sources[0].Reading = &r
				k.since(&o.Cluster, o.Now.Add(left-k.calm))
			})
			if d.Case.Held() || has(d, fencing.ActionTaint) == holds {
				t.Errorf("%s, %s left: held for %q, want the taint blocked: %t", k.name, left, d.Case.Hold.Reason, holds)
			}
			if holds && d.NextAt.After(at(50.1).Add(left)) {
				t.Errorf("%s: got NextAt %s, want it by the end of the block", k.name, d.NextAt)
			}
			p, c, o := tainting(t)
			k.since(&o.Cluster, o.Now.Add(left-k.calm))
			if got := fencing.Check(p, c, o, fencing.ActionTaint); (len(got) > 0) != holds || holds && got[0].Rule != "S6" {
				t.Errorf("%s, %s left: Check = %v, want a violation of S6: %t", k.name, left, got, holds)
			}
		}
	}
}

// TestStormNext follows one storm from start to end.
func TestStormNext(t *testing.T) {
	b := fencing.DefaultPolicy().Budget
	seen := func(second float64, notReady, lateInA int) fencing.ClusterView {
		return fencing.ClusterView{
			Now: at(second), Nodes: fencing.Counts{Nodes: 20, NotReady: notReady},
			Domains: map[string]fencing.Counts{"a": {Nodes: 4, Late: lateInA}, "b": {Nodes: 4}},
		}
	}
	var s fencing.Storm
	for _, k := range []struct {
		seen     fencing.ClusterView
		on       bool
		inA, inB time.Time // when the storm was last seen for domains a and b
		reported string
	}{
		{seen(0, 8, 2), false, time.Time{}, time.Time{}, ""},
		{seen(1, 3, 3), true, at(1), time.Time{}, "3 of 20 nodes are unresponsive, by topology.kubernetes.io/zone: a 3 of 4; power-offs resume 5m0s after the count is back within the limit; nodes whose machines are proved off are still tainted"},
		{seen(2, 9, 3), true, at(2), at(2), ""},
		{seen(3, 0, 0), true, at(2), at(2), ""},
		{seen(300, 3, 3), true, at(300), at(2), ""},
		{seen(301, 3, 0), true, at(300), at(2), "the limit was exceeded until 12:05:00 UTC, so nodefence will not power off any machine before 12:10:00 UTC"},
		{seen(302, 3, 0), true, at(300), time.Time{}, ""},
		{seen(599, 3, 0), true, at(300), time.Time{}, ""},
		{seen(600, 3, 0), false, time.Time{}, time.Time{}, "the outage began at 12:00:01 UTC; at its peak, 9 of 20 nodes were unresponsive"},
		{seen(601, 3, 0), false, time.Time{}, time.Time{}, ""},
	} {
		before := s
		next, reported := s.Next(b, k.seen)
		text := ""
		for _, e := range reported {
			text += e.Message
		}
		if next.Active() != k.on || !next.SeenFor("a").Equal(k.inA) || !next.SeenFor("b").Equal(k.inB) {
			t.Errorf("at %s: got %+v, want on = %t, seen at %s in a and %s in b", k.seen.Now, next, k.on, k.inA, k.inB)
		}
		if (text == "") != (k.reported == "") || !strings.Contains(text, k.reported) {
			t.Errorf("at %s: got the message %q, want %q", k.seen.Now, text, k.reported)
		}
		wantEqual(t, s, before)
		s = next
	}
}

// TestStormDatedInTheFuture checks that a storm dated in the future by another leader's clock ends after one cooldown.
func TestStormDatedInTheFuture(t *testing.T) {
	b := fencing.DefaultPolicy().Budget
	s := fencing.ResumeStorm(at(99999), at(99999))
	calm := fencing.ClusterView{Now: at(0), Nodes: fencing.Counts{Nodes: 20}}
	s, reported := s.Next(b, calm)
	if len(reported) != 1 || !s.SeenFor("").Equal(at(0)) {
		t.Errorf("got %+v and the entries %v, want a storm seen now and one entry", s, reported)
	}
	calm.Now = at(b.Cooldown.Seconds())
	if s, _ = s.Next(b, calm); s.Active() {
		t.Errorf("got %+v after the cooldown, want no storm", s)
	}
}

// Nodes that are only late, or may be proved off soon, start no storm, but prolong one.
func TestOnlySettledNodesStartAStorm(t *testing.T) {
	b := fencing.DefaultPolicy().Budget
	for name, k := range map[string]struct {
		counts fencing.Counts
		starts bool
	}{
		"NotReady":              {fencing.Counts{Nodes: 5, NotReady: 3}, true},
		"late":                  {fencing.Counts{Nodes: 5, NotReady: 2, Late: 3, Unnoticed: 3}, false},
		"being proved":          {fencing.Counts{Nodes: 5, NotReady: 5, Proving: 3}, false},
		"too few being proved":  {fencing.Counts{Nodes: 5, NotReady: 5, Proving: 2}, true},
		"late beside a drained": {fencing.Counts{Nodes: 5, NotReady: 3, Late: 1, Explained: 1}, true},
	} {
		for where, seen := range map[string]fencing.ClusterView{
			"cluster": {Now: at(1), Nodes: k.counts},
			"domain":  {Now: at(1), Nodes: fencing.Counts{Nodes: 50}, Domains: map[string]fencing.Counts{"a": k.counts}},
		} {
			if got, _ := (fencing.Storm{}).Next(b, seen); got.Active() != k.starts {
				t.Errorf("%s in the %s: got storm %t, want %t", name, where, got.Active(), k.starts)
			}
			if got, _ := fencing.ResumeStorm(at(0), at(0)).Next(b, seen); !got.SeenFor("a").Equal(seen.Now) {
				t.Errorf("%s in the %s: got the limit last exceeded at %s during a storm, want now", name, where, got.SeenFor("a"))
			}
		}
	}
}

// An outage within the budget has an alert, but no cooldown. Every Lease looks late after an API server restart.
func TestStaleViewStartsNoCooldown(t *testing.T) {
	b := fencing.DefaultPolicy().Budget
	outage, _ := fencing.Storm{}.Next(b, fencing.ClusterView{Now: at(0), Nodes: fencing.Counts{Nodes: 6, NotReady: 2}, Holding: 2})
	allLate := fencing.Counts{Nodes: 6, NotReady: 2, Late: 4, Unnoticed: 4}
	for after, want := range map[time.Duration]bool{0: false, fencing.UnresponsiveAfter - time.Second: false, fencing.UnresponsiveAfter: true} {
		next, _ := outage.Next(b, fencing.ClusterView{Now: at(60).Add(after), RegainedAt: at(60), Nodes: allLate, Holding: 2})
		if got := !next.SeenFor("").IsZero(); got != want {
			t.Errorf("%s after the API server returned: got cooldown %t, want %t", after, got, want)
		}
	}
}

func TestWhichStormsCoverOwnNode(t *testing.T) {
	for name, k := range map[string]struct {
		cluster fencing.ClusterFacts
		// first and later say whether the alert is shared when the hold begins, and 2 minutes afterwards.
		first, later bool
	}{
		"no storm":          {fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 3, NotReady: 1}}, false, false},
		"two of three":      {fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 3, NotReady: 2}}, true, true},
		"an outage":         {fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 20, NotReady: 3}}, true, true},
		"a cooldown":        {fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 3, NotReady: 1}, StormSeenAt: at(50)}, true, false},
		"a proof elsewhere": {fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 3, NotReady: 2, Proving: 1}}, false, false},
		"the node's domain": {fencing.ClusterFacts{
			Counts: fencing.Counts{Nodes: 20, NotReady: 2}, Domain: fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 2}},
		}, true, true},
	} {
		p := policy()
		p.Budget.PerDomain = fencing.DomainBudget{Label: "zone", MaxUnhealthy: 1}
		var c fencing.Case
		for second := 60.0; second <= 200; second += 5 {
			d := decide(p, c, second, func(o *fencing.Observation) { o.Node.HostsController, o.Cluster = true, k.cluster })
			c = d.Case
			if d.Confirmable {
				t.Fatalf("%s: got the leader's machine offered for a manual confirmation, want it left out", name)
			}
			want, checked := map[float64]bool{80: k.first, 200: k.later}[second]
			advised := strings.Contains(c.Remedy(fencing.ReasonOwnNode), "second replica")
			if checked && (c.Hold.Reason != fencing.ReasonOwnNode || c.Hold.Shared != want || advised == want) {
				t.Errorf("%s, at second %v: got %+v, want OwnNode with a shared alert and no second replica: %t", name, second, c.Hold, want)
			}
		}
	}
}
