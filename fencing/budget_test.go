package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestDomainLimit: one node of a domain may always fail, and all of it at once only
// where the budget says so in as many words.
func TestDomainLimit(t *testing.T) {
	percent := func(n int) fencing.DomainBudget {
		return fencing.DomainBudget{MaxUnhealthy: n, MaxUnhealthyPercent: true}
	}
	number := func(n int) fencing.DomainBudget { return fencing.DomainBudget{MaxUnhealthy: n} }
	for _, k := range []struct {
		budget      fencing.DomainBudget
		total, want int
	}{
		{percent(50), 1, 1}, {percent(50), 2, 1}, {percent(50), 3, 1}, {percent(50), 10, 5}, {percent(1), 10, 1},
		{percent(99), 10, 9}, {percent(100), 10, 10}, {percent(100), 1, 1},
		{number(3), 10, 3}, {number(3), 3, 2}, {number(100), 10, 9}, {number(9), 1, 1},
	} {
		if got := k.budget.Limit(k.total); got != k.want {
			t.Errorf("%+v of %d nodes: %d, want %d", k.budget, k.total, got, k.want)
		}
	}
}

// TestDomainsInDecisions: what holds the node of a domain holds no other node, and
// Check sees the same storms as Decide.
func TestDomainsInDecisions(t *testing.T) {
	p := policy()
	p.Mode, p.Budget.MaxConcurrent = fencing.Fence, 2
	for _, k := range []struct {
		name   string
		domain fencing.DomainFacts
		per    fencing.DomainBudget
		want   fencing.Reason
	}{
		{"as many silent as may be", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 2}}, p.Budget.PerDomain, ""},
		{"one more", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 3}}, p.Budget.PerDomain, fencing.ReasonStorm},
		{"the only one", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 1, NotReady: 1}}, p.Budget.PerDomain, ""},
		{"all, within a number", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 2, NotReady: 2}}, fencing.DomainBudget{Label: "l", MaxUnhealthy: 5}, fencing.ReasonStorm},
		{"all, as the budget allows", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 2, NotReady: 2}}, fencing.DomainBudget{Label: "l", MaxUnhealthy: 100, MaxUnhealthyPercent: true}, ""},
		{"no domain", fencing.DomainFacts{Counts: fencing.Counts{Nodes: 2, NotReady: 2, InAction: 1}}, fencing.DomainBudget{Label: "l", MaxConcurrent: 1, MaxUnhealthy: 1}, ""},
		{"one being fenced", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 2, Fenced: 1}}, p.Budget.PerDomain, fencing.ReasonBudget},
		{"as many in action as in the cluster", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 1, InAction: 1}}, p.Budget.PerDomain, ""},
		{"as many in action as may be", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 1, InAction: 1}},
			fencing.DomainBudget{Label: "l", MaxConcurrent: 1, MaxUnhealthy: 3}, fencing.ReasonBudget},
	} {
		t.Run(k.name, func(t *testing.T) {
			p := p
			p.Budget.PerDomain = k.per
			_, c := hung()
			d := nowOn(p, c, 110, func(o *fencing.Observation) { o.Cluster.InAction, o.Cluster.Domain = 1, k.domain })
			if d.Case.Hold.Reason != k.want || has(d, fencing.ActionPowerOff) != (k.want == "") {
				t.Errorf("held for %q: %s", d.Case.Hold.Reason, d.Case.Hold.Message)
			}
			p, c, o := poweringOff(t)
			p.Budget.PerDomain, o.Cluster.Domain = k.per, k.domain
			if got := fencing.Check(p, c, o, fencing.ActionPowerOff); (len(got) > 0) != (k.want == fencing.ReasonStorm) {
				t.Errorf("Check: %v", got)
			}
		})
	}
}

// Check refuses a power-off by itself if the machines that nodefence has powered off exhaust the limit (S6).
func TestCheckCountsOwnPowerOffs(t *testing.T) {
	p := policy()
	p.Mode = fencing.Fence
	var c fencing.Case
	var o fencing.Observation
	for s := 15.0; c.State != fencing.PoweringOffMachine && s < 200; s += 5 {
		r := reading(s, fencing.On)
		o = silent(s + 0.1)
		o.Sources[0].Reading = &r
		c = fencing.Decide(p, c, o).Case
	}
	o.Cluster.NotReady, o.Cluster.Explained = 5, 4
	o.Cluster.Domain = fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 3, Explained: 2}}
	if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) > 0 {
		t.Fatalf("refused although the other machines lost power by themselves: %v", got)
	}
	for _, v := range []violation{
		{"in the cluster", "S6", "5 of 10", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.PoweredOff = 4 }},
		{"in the domain", "S6", "3 of 4", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.Domain.PoweredOff = 2 }},
	} {
		v.try(t, p, c, o, fencing.ActionPowerOff)
	}
}
