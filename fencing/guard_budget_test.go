package fencing_test

import (
	"strings"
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

// TestWhoGoesFirst: with one free place, the case acts only when nobody who waits for
// the same place is hit harder (S6).
func TestWhoGoesFirst(t *testing.T) {
	type waiting = fencing.Waiting
	// This case has two volumes, one StatefulSet and a full budget, and was opened at
	// second 15.1.
	for _, k := range []struct {
		name  string
		other waiting
		first bool // the other
	}{
		{"more pods stuck", waiting{Terminating: 1}, true},
		{"more StatefulSets", waiting{StatefulSets: 2}, true},
		{"as many, more volumes", waiting{StatefulSets: 1, Volumes: 3}, true},
		{"as many, fewer volumes", waiting{StatefulSets: 1, Volumes: 1, FullBudgets: 9}, false},
		{"as many, more full budgets", waiting{StatefulSets: 1, Volumes: 2, FullBudgets: 2}, true},
		{"hit alike, silent for longer", waiting{StatefulSets: 1, Volumes: 2, FullBudgets: 1, Since: at(10)}, true},
		{"hit alike, silent later", waiting{StatefulSets: 1, Volumes: 2, FullBudgets: 1, Since: at(20)}, false},
		{"hit less", waiting{Volumes: 9}, false},
		{"hit harder, without a place in its own domain", waiting{Terminating: 9, Domain: "b", DomainFull: true}, false},
		{"hit harder, without a place in ours", waiting{Terminating: 9, Domain: "a", DomainFull: true}, true},
	} {
		t.Run(k.name, func(t *testing.T) {
			p := policy()
			k.other.Node = "n0"
			d := waitFor(t, p, func(o *fencing.Observation) { o.Cluster.Waiting = []waiting{k.other} })
			if yields := d.Case.Hold.Reason == fencing.ReasonBudget; yields != k.first || has(d, fencing.ActionPowerOff) == k.first {
				t.Errorf("held for %q, power-off %t", d.Case.Hold.Reason, has(d, fencing.ActionPowerOff))
			}
			if waits := d.Waiting.Node == "n1"; waits != k.first {
				t.Errorf("in the line: %+v", d.Waiting)
			}
			if k.first && !strings.Contains(d.Case.Hold.Message, "n0 goes first") {
				t.Errorf("the hold does not say who goes first: %s", d.Case.Hold.Message)
			}
		})
	}
}

// waitFor is the decision of a case whose machine hangs, and is to be powered off.
func waitFor(t *testing.T, p fencing.Policy, change func(*fencing.Observation)) fencing.Decision {
	t.Helper()
	_, c := hung()
	p.Mode = fencing.Fence
	return nowOn(p, c, 110, func(o *fencing.Observation) {
		o.Workloads.Attachments = []string{"vol-1", "vol-2"}
		o.Cluster.Domain = fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 5, NotReady: 1}}
		o.Inquiry = &fencing.Inquiry{Owners: []fencing.Owner{{Kind: "StatefulSet", Name: "b/db"}}, Budgets: []fencing.BudgetRecord{{Name: "b/db"}}}
		change(o)
	})
}

// TestPlacesForSeveral: who is ahead takes one place each, not all.
func TestPlacesForSeveral(t *testing.T) {
	urgent := []fencing.Waiting{{Node: "n2", Terminating: 1}, {Node: "n3", Terminating: 2}}
	for most, acts := range map[int]bool{1: false, 2: false, 3: true} {
		p := policy()
		p.Budget.MaxConcurrent = most
		d := waitFor(t, p, func(o *fencing.Observation) { o.Cluster.Waiting = urgent })
		if has(d, fencing.ActionPowerOff) != acts {
			t.Errorf("%d places and two ahead: power-off %t", most, !acts)
		}
		if !acts && !strings.Contains(d.Case.Hold.Message, "n3 goes first") {
			t.Errorf("says %q", d.Case.Hold.Message)
		}
	}
}

// TestLineOfOneDomain: a domain's places are given in the same order.
func TestLineOfOneDomain(t *testing.T) {
	p := policy()
	p.Budget.MaxConcurrent, p.Budget.PerDomain.MaxConcurrent = 5, 1
	for domain, acts := range map[string]bool{"a": false, "b": true} {
		d := waitFor(t, p, func(o *fencing.Observation) {
			o.Cluster.Waiting = []fencing.Waiting{{Node: "n2", Terminating: 1, Domain: domain}}
		})
		if has(d, fencing.ActionPowerOff) != acts {
			t.Errorf("somebody ahead in domain %s: power-off %t, %s", domain, !acts, d.Case.Hold.Message)
		}
	}
}

// TestPlaceIsKept: a machine that is being powered off has its place, and goes on
// however urgent those are that wait for it; or nobody ever would.
func TestPlaceIsKept(t *testing.T) {
	p, c := hung()
	c = nowOn(p, c, 75, nil).Case
	wantState(t, c, fencing.PoweringOffMachine)
	ended := &fencing.PowerOffResult{Provider: "bmc", Attempt: 1, StartedAt: at(75.2), EndedAt: at(76)}
	c = decide(p, c, 76, func(o *fencing.Observation) { o.PowerOff = ended }).Case
	for second := 80.0; second < 110; second += 5 {
		c = nowOn(p, c, second, nil).Case // it is seen to run on
	}
	d := nowOn(p, c, 110, func(o *fencing.Observation) { o.Cluster.Waiting = []fencing.Waiting{{Node: "n2", Terminating: 9}} })
	if !has(d, fencing.ActionPowerOff) || d.Waiting != (fencing.Waiting{}) {
		t.Errorf("held for %q, in the line: %+v", d.Case.Hold.Reason, d.Waiting)
	}
}
