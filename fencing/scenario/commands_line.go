package scenario

import "github.com/nodefence/nodefence/fencing"

// cmdWaiting makes another case wait for the budget. Without a name, it clears the wait list.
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
