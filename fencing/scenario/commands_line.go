package scenario

import "github.com/nodefence/nodefence/fencing"

// cmdWaiting puts another case into the line for a place in the budget; without a name
// nobody else waits.
func (w *World) cmdWaiting(a *args) {
	v := fencing.Waiting{Node: a.word(), Since: w.now}
	a.number("terminating", &v.Terminating)
	a.number("stateful-sets", &v.StatefulSets)
	a.number("volumes", &v.Volumes)
	a.number("full-budgets", &v.FullBudgets)
	a.string("domain", &v.Domain)
	a.boolean("domain-full", &v.DomainFull)
	w.cluster.Waiting = nil
	if v.Node != "" {
		w.cluster.Waiting = []fencing.Waiting{v}
	}
	w.reconcile()
}
