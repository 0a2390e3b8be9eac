package fencing

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// MaxListed is how many items each list of a Disruption keeps; its total is counted.
const MaxListed = 10

// Disruption is what the loss of a node hits, as it was when the node was not Ready.
// No budget can forbid such a loss, but people must see what it costs.
type Disruption struct {
	// RecordedAt is when it was taken, or zero.
	RecordedAt time.Time
	// Pods have to leave; Staying tolerate the taint, and stay with their volumes.
	Pods, Staying Names
	// Volumes are attached to the node and have to leave.
	Volumes Names
	// Owners are what runs Pods, StatefulSets first.
	Owners      []Owner
	OwnersTotal int
	// Budgets are the PodDisruptionBudgets that cover Pods, those without room first.
	Budgets      []BudgetRecord
	BudgetsTotal int
	// Drains are other nodes that wait to be emptied while pods of this one use up a budget.
	Drains []Drain
	// Problem says what could not be read.
	Problem string
}

// Names are the first of a list, and how long it is.
type Names struct {
	Total int
	First []string
}

// Owner is a controller that runs pods of the node.
type Owner struct {
	// Kind is StatefulSet, Deployment, Job, …; Pod for one that nothing runs anew.
	Kind string
	// Name is its namespace and name.
	Name string
	// Pods is how many of the node's pods it runs.
	Pods int
}

// BudgetRecord is a PodDisruptionBudget that covers pods of the node.
type BudgetRecord struct {
	// Name is its namespace and name.
	Name string
	// Pods is how many of the node's pods it covers.
	Pods int
	// Before is how many disruptions it allowed when the case was opened, and Now how
	// many it was last seen to allow.
	Before, Now int
}

// Inquiry is what was found out about the pods that have to leave a node.
type Inquiry struct {
	Owners  []Owner
	Budgets []BudgetRecord
	Problem string
}

// recordDisruption keeps what the loss of the node hits, once, and then what the
// budgets allow now. What could not be found out holds nothing up.
func (d *decider) recordDisruption() {
	r := &d.c.Disruption
	w := d.o.Workloads
	found := d.o.Inquiry
	if r.RecordedAt.IsZero() && found != nil && w.Known && d.o.Node.NotReady() {
		*r = Disruption{
			RecordedAt: d.o.Now, Pods: firstOf(w.Leaving), Staying: firstOf(w.Staying), Volumes: firstOf(w.Attachments),
			Owners: found.firstOwners(), OwnersTotal: len(found.Owners), Budgets: found.firstBudgets(), BudgetsTotal: len(found.Budgets),
			Problem: found.Problem,
		}
	}
	for i := range r.Budgets {
		if now, known := d.o.AllowedNow[r.Budgets[i].Name]; known {
			r.Budgets[i].Now = now
		}
	}
	d.noteDrains()
}

func (r Disruption) clone() Disruption {
	for _, names := range []*Names{&r.Pods, &r.Staying, &r.Volumes} {
		names.First = slices.Clone(names.First)
	}
	r.Owners = slices.Clone(r.Owners)
	r.Budgets = slices.Clone(r.Budgets)
	r.Drains = slices.Clone(r.Drains)
	return r
}

func firstOf(names []string) Names { return Names{Total: len(names), First: fewOf(names)} }

// fewOf gives the first items; nil when there is none, as a stored case has it.
func fewOf[T any](all []T) []T { return append([]T(nil), all[:min(len(all), MaxListed)]...) }

func (q *Inquiry) firstOwners() []Owner {
	all := slices.Clone(q.Owners)
	slices.SortFunc(all, func(a, b Owner) int {
		return cmp.Or(-compareTrue(a.keepsState(), b.keepsState()), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return fewOf(all)
}

func (q *Inquiry) firstBudgets() []BudgetRecord {
	all := slices.Clone(q.Budgets)
	slices.SortFunc(all, func(a, b BudgetRecord) int {
		return cmp.Or(cmp.Compare(a.Now, b.Now), cmp.Compare(a.Name, b.Name))
	})
	return fewOf(all)
}

// keepsState tells whether the owner starts a pod anew only when the old one is gone.
func (o Owner) keepsState() bool { return o.Kind == "StatefulSet" }

func compareTrue(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// words say what is hit, for the timeline; empty before it is known.
func (r Disruption) words() string {
	if r.RecordedAt.IsZero() {
		return ""
	}
	owners := make([]string, 0, len(r.Owners))
	for _, o := range r.Owners {
		owners = append(owners, o.Kind+" "+o.Name)
	}
	var full []string
	for _, b := range r.Budgets {
		if b.Now <= 0 {
			full = append(full, fmt.Sprintf("%s (allowed %d before)", b.Name, b.Before))
		}
	}
	text := "; " + listingOf("owners", owners, r.OwnersTotal)
	if len(full) > 0 {
		text += "; " + listing("exhausted disruption budgets", full)
	}
	if r.Problem != "" {
		text += "; " + r.Problem
	}
	return text
}
