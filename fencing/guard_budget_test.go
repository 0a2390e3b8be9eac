package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestDomainLimit checks that one node of a domain may always fail, and that all of them may fail only with a limit of
// 100%.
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
			t.Errorf("%+v of %d nodes: got the limit %d, want %d", k.budget, k.total, got, k.want)
		}
	}
}

// TestDomainsInDecisions checks that a domain's limits apply only to its own nodes, and that Check and Decide agree on
// storms.
func TestDomainsInDecisions(t *testing.T) {
	p := policy()
	p.Mode, p.Budget.MaxConcurrent = fencing.Fence, 2
	for _, k := range []struct {
		name   string
		domain fencing.DomainFacts
		per    fencing.DomainBudget
		want   fencing.Reason
	}{
		{"unresponsive nodes at the limit", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 2}}, p.Budget.PerDomain, ""},
		{"one more", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 3}}, p.Budget.PerDomain, fencing.ReasonStorm},
		{"the only one", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 1, NotReady: 1}}, p.Budget.PerDomain, ""},
		{"all, within a number", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 2, NotReady: 2}}, fencing.DomainBudget{Label: "l", MaxUnhealthy: 5}, fencing.ReasonStorm},
		{"all, as the budget allows", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 2, NotReady: 2}}, fencing.DomainBudget{Label: "l", MaxUnhealthy: 100, MaxUnhealthyPercent: true}, ""},
		{"no domain", fencing.DomainFacts{Counts: fencing.Counts{Nodes: 2, NotReady: 2, InAction: 1}}, fencing.DomainBudget{Label: "l", MaxConcurrent: 1, MaxUnhealthy: 1}, ""},
		{"one being fenced", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 2, Fenced: 1}}, p.Budget.PerDomain, fencing.ReasonBudget},
		{"as many in action as in the cluster", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 1, InAction: 1}}, p.Budget.PerDomain, ""},
		{"concurrent actions at the limit", fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 1, InAction: 1}},
			fencing.DomainBudget{Label: "l", MaxConcurrent: 1, MaxUnhealthy: 3}, fencing.ReasonBudget},
	} {
		t.Run(k.name, func(t *testing.T) {
			p := p
			p.Budget.PerDomain = k.per
			_, c := hung()
			d := decideAfterOn(p, c, 110, func(o *fencing.Observation) { o.Cluster.InAction, o.Cluster.Domain = 1, k.domain })
			if d.Case.Hold.Reason != k.want || has(d, fencing.ActionPowerOff) != (k.want == "") {
				t.Errorf("held for %q: %s; want the hold %q, and a power-off only without a hold", d.Case.Hold.Reason, d.Case.Hold.Message, k.want)
			}
			p, c, o := poweringOff(t)
			p.Budget.PerDomain, o.Cluster.Domain = k.per, k.domain
			if got := fencing.Check(p, c, o, fencing.ActionPowerOff); (len(got) > 0) != (k.want != "") {
				t.Errorf("Check = %v, want a violation only if the case is held", got)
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
		o = unresponsive(s + 0.1)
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

// TestBudgetQueueOrder checks that a case takes the last budget slot only if no case with a greater impact is waiting for
// it (S6).
func TestBudgetQueueOrder(t *testing.T) {
	type waiting = fencing.BudgetWaiter
	// This case has two volumes, one StatefulSet and a full budget, and was opened at
	// second 15.1.
	for _, k := range []struct {
		name  string
		other waiting
		first bool // whether the other case goes first
	}{
		{"more pods stuck", waiting{Terminating: 1}, true},
		{"more StatefulSets", waiting{StatefulSets: 2}, true},
		{"as many, more volumes", waiting{StatefulSets: 1, Volumes: 3}, true},
		{"as many, fewer volumes", waiting{StatefulSets: 1, Volumes: 1, ExhaustedPDBs: 9}, false},
		{"as many, more full budgets", waiting{StatefulSets: 1, Volumes: 2, ExhaustedPDBs: 2}, true},
		{"equal impact, failed earlier", waiting{StatefulSets: 1, Volumes: 2, ExhaustedPDBs: 1, Since: at(10)}, true},
		{"equal impact, failed later", waiting{StatefulSets: 1, Volumes: 2, ExhaustedPDBs: 1, Since: at(20)}, false},
		{"less impact", waiting{Volumes: 9}, false},
		{"more impact, without a slot in its own domain", waiting{Terminating: 9, Domain: "b", DomainFull: true}, false},
		{"more impact, without a slot in our domain", waiting{Terminating: 9, Domain: "a", DomainFull: true}, true},
	} {
		t.Run(k.name, func(t *testing.T) {
			p := policy()
			k.other.Node = "n0"
			d := decideWhenDue(t, p, func(o *fencing.Observation) { o.Cluster.Waiting = []waiting{k.other} })
			if yields := d.Case.Hold.Reason == fencing.ReasonBudget; yields != k.first || has(d, fencing.ActionPowerOff) == k.first {
				t.Errorf("held for %q, power-off %t; want the other case first: %t", d.Case.Hold.Reason, has(d, fencing.ActionPowerOff), k.first)
			}
			if waits := d.Waiting.Node == "n1"; waits != k.first {
				t.Errorf("got the queue entry %+v, want queued = %t", d.Waiting, k.first)
			}
			if k.first && !strings.Contains(d.Case.Hold.Message, "n0 goes first") {
				t.Errorf("got the hold %s, want it to say that n0 goes first", d.Case.Hold.Message)
			}
		})
	}
}

// decideWhenDue returns the decision for a hung machine whose power-off is due.
func decideWhenDue(t *testing.T, p fencing.Policy, change func(*fencing.Observation)) fencing.Decision {
	t.Helper()
	_, c := hung()
	p.Mode = fencing.Fence
	return decideAfterOn(p, c, 110, func(o *fencing.Observation) {
		o.Workloads.Attachments = []string{"vol-1", "vol-2"}
		o.Cluster.Domain = fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 5, NotReady: 1}}
		o.OwnerLookup = &fencing.OwnerLookup{Owners: []fencing.Owner{{Kind: "StatefulSet", Name: "b/db"}}, Budgets: []fencing.PDBRecord{{Name: "b/db"}}}
		change(o)
	})
}

// TestSeveralBudgetSlots checks that each case that is ahead in the queue reserves only one slot.
func TestSeveralBudgetSlots(t *testing.T) {
	urgent := []fencing.BudgetWaiter{{Node: "n2", Terminating: 1}, {Node: "n3", Terminating: 2}}
	for slots, acts := range map[int]bool{1: false, 2: false, 3: true} {
		p := policy()
		p.Budget.MaxConcurrent = slots
		d := decideWhenDue(t, p, func(o *fencing.Observation) { o.Cluster.Waiting = urgent })
		if has(d, fencing.ActionPowerOff) != acts {
			t.Errorf("%d slots and two cases ahead: got power-off %t, want %t", slots, !acts, acts)
		}
		if !acts && !strings.Contains(d.Case.Hold.Message, "n3 goes first") {
			t.Errorf("got the hold %q, want it to say that n3 goes first", d.Case.Hold.Message)
		}
	}
}

// TestDomainQueue checks that a domain's slots are assigned in the same order as the cluster's.
func TestDomainQueue(t *testing.T) {
	p := policy()
	p.Budget.MaxConcurrent, p.Budget.PerDomain.MaxConcurrent = 5, 1
	for domain, acts := range map[string]bool{"a": false, "b": true} {
		d := decideWhenDue(t, p, func(o *fencing.Observation) {
			o.Cluster.Waiting = []fencing.BudgetWaiter{{Node: "n2", Terminating: 1, Domain: domain}}
		})
		if has(d, fencing.ActionPowerOff) != acts {
			t.Errorf("a case ahead in domain %s: got power-off %t (%s), want %t", domain, !acts, d.Case.Hold.Message, acts)
		}
	}
}

// TestBudgetSlotIsKept checks that a machine that is being powered off keeps its slot, however urgent the waiting cases
// are. Otherwise the cases would deadlock.
func TestBudgetSlotIsKept(t *testing.T) {
	p, c := hung()
	c = decideAfterOn(p, c, 75, nil).Case
	wantState(t, c, fencing.PoweringOffMachine)
	ended := &fencing.PowerOffResult{Provider: "bmc", Attempt: 1, StartedAt: at(75.2), EndedAt: at(76)}
	c = decide(p, c, 76, func(o *fencing.Observation) { o.PowerOff = ended }).Case
	for second := 80.0; second < 110; second += 5 {
		c = decideAfterOn(p, c, second, nil).Case // the machine is still on
	}
	d := decideAfterOn(p, c, 110, func(o *fencing.Observation) { o.Cluster.Waiting = []fencing.BudgetWaiter{{Node: "n2", Terminating: 9}} })
	if !has(d, fencing.ActionPowerOff) || d.Waiting != (fencing.BudgetWaiter{}) {
		t.Errorf("held for %q with the queue entry %+v, want a power-off without queueing", d.Case.Hold.Reason, d.Waiting)
	}
}
