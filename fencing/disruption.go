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
func (r Disruption) describe() string {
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

// Drain is another node that is cordoned, and that cannot be emptied while a
// PodDisruptionBudget allows no disruption.
type Drain struct {
	Node string
	// Budget is its namespace and name.
	Budget string
	// Pods is how many pods of that node it covers.
	Pods int
}

// noteDrains keeps which other nodes wait to be emptied because pods of this one use up a
// budget, and tells people once of each. The API server refuses those evictions without a
// word to anybody but the one who drains.
func (d *decider) noteDrains() {
	r := &d.c.Disruption
	if d.o.Node.Ready == ReadyTrue || d.o.Workloads.Known && len(d.o.Workloads.Leaving) == 0 {
		r.Drains = nil // the budgets count none of its pods as missing
		return
	}
	if d.o.AllowedNow == nil {
		return
	}
	r.Drains = fewOf(d.o.Drains)
	if len(r.Drains) == 0 {
		return
	}
	message := "this node's pods count as disrupted, so their PodDisruptionBudget blocks evictions on other nodes; " + listingOf("blocked drains", r.drains(), len(d.o.Drains))
	if slices.ContainsFunc(d.c.Timeline, func(e Entry) bool { return e.Reason == ReasonDrainWaits && e.Message == message }) {
		return // it comes and goes with each pod that moves
	}
	d.note(Info, ReasonDrainWaits, message)
	d.actions = append(d.actions, Action{Kind: ActionAlert, Alert: d.entries[len(d.entries)-1]})
}

func (r Disruption) drains() []string {
	all := make([]string, 0, len(r.Drains))
	for _, drain := range r.Drains {
		all = append(all, fmt.Sprintf("%s for %s", drain.Node, drain.Budget))
	}
	return all
}

// MaxOutages is how many workloads of a node are followed.
const MaxOutages = 64

// Outage is what the loss of a node means for one workload. It is for those who own that: no decision is made from it.
type Outage struct {
	// Kind is as that of an Owner.
	Kind, Namespace, Name string
	// UID is the workload's own; empty where the pods do not tell it.
	UID string
	// Pods are those that ran on the node, by name, and Elsewhere is how many more ran on other nodes.
	Pods      Names
	Elsewhere int
	// Claims is how many volumes they claim, and Stays is set when they tolerate the taint: they wait for their node.
	Claims int
	Stays  bool
	// DownSince is when the node was heard of last.
	DownSince time.Time
	// ReleasedAt is when the API server had let go of the pods, and RunsSince when as many ran again; zero before.
	ReleasedAt, RunsSince time.Time
	// RunsOn are the nodes on which it runs.
	RunsOn Names
	// WaitsFor is what pods wait for that do not run yet.
	WaitsFor string
}

// Key is the same for all outages of one workload.
func (o Outage) Key() string { return o.Namespace + "/" + o.Kind + "/" + o.Name }

// Same tells whether two outages are of the same workload.
func (o Outage) Same(other Outage) bool {
	return o.Kind == other.Kind && o.Namespace == other.Namespace && o.Name == other.Name
}

// SilentSince is when the node was heard of last; when it was first seen not to be Ready, where its kubelet speaks.
func (o *Observation) SilentSince() time.Time {
	if o.Lease.Exists && o.Node.Ready == ReadyUnknown {
		return o.Lease.SeenAt
	}
	return o.Node.NotReadySeenAt
}

// Replicas is what is seen of an Outage's workload at one moment.
type Replicas struct {
	// Left: none of its pods is bound to the node any more.
	Left bool
	// Running is how many pods run, and On are their nodes, each once.
	Running int
	On      []string
	// Waiting is the name of one that does not run, and is not on the lost node.
	Waiting string
	// Others is how many are on other nodes and run, or did until those fell silent.
	Others int
}

// Next gives the outage after a look at the workload. One that runs again is over, whatever becomes of it later.
func (o Outage) Next(seen Replicas, now time.Time) Outage {
	if !o.RunsSince.IsZero() {
		return o
	}
	if seen.Left && o.ReleasedAt.IsZero() {
		o.ReleasedAt = now
	}
	slices.Sort(seen.On)
	o.RunsOn = firstOf(seen.On)
	if seen.Running >= o.Elsewhere+o.missed() {
		o.RunsSince = now
		o.WaitsFor = ""
	}
	return o
}

// missed is how many pods have to run again. Those of a StatefulSet are looked for by their names.
func (o Outage) missed() int {
	if (Owner{Kind: o.Kind}).keepsState() {
		return len(o.Pods.First)
	}
	return o.Pods.Total
}

// FirstOutages gives those that are followed: first the workloads that start a pod anew only when the old one is gone.
func FirstOutages(all []Outage) []Outage {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b Outage) int {
		return cmp.Or(-compareTrue(Owner{Kind: a.Kind}.keepsState(), Owner{Kind: b.Kind}.keepsState()),
			cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return all[:min(len(all), MaxOutages)]
}

// NamesOf gives the first of a list, in order, and how long it is.
func NamesOf(all []string) Names {
	slices.Sort(all)
	return firstOf(all)
}
