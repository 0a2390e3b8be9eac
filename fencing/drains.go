package fencing

import (
	"fmt"
	"slices"
)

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
