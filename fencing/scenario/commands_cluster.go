package scenario

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// cmdCluster sets the state of the other nodes.
func (w *World) cmdCluster(a *args) {
	a.counts(&w.all[0].cluster.Counts)
	a.duration("grace", &w.grace)
	w.reconcile()
}

// cmdDomain puts the node in a failure domain, and sets the state of the domain's other nodes.
func (w *World) cmdDomain(a *args) {
	d := &w.cluster.Domain
	if name := a.word(); name != "" {
		d.Name = name
	}
	if d.Name == "" {
		a.fail(fmt.Errorf("domain needs a name"))
	}
	a.counts(&d.Counts)
	w.reconcile()
}

// cmdControlPlane makes the node a control plane node, and sets the state of the other members.
func (w *World) cmdControlPlane(a *args) {
	w.node.ControlPlane = true
	q := &w.quorum
	a.number("members", &q.Members)
	a.number("sound", &q.HealthyMembers)
	a.number("api-servers", &q.APIServers)
	a.string("busy", &q.Busy)
	w.reconcile()
}

func (a *args) counts(c *fencing.Counts) {
	a.number("nodes", &c.Nodes)
	a.number("not-ready", &c.NotReady)
	a.number("late", &c.Late)
	a.number("fenced", &c.Fenced)
	a.number("in-action", &c.InAction)
	a.number("explained", &c.Explained)
	a.number("powered-off", &c.PoweredOff)
	a.number("lately", &c.RecentlyFailed)
	a.number("unnoticed", &c.Unnoticed)
}

// cmdAPI makes the API server reject Node patches, or simulates a reconnection to it or a restore.
func (w *World) cmdAPI(a *args) {
	a.boolean("refuses", &w.refuses)
	switch what := a.word(); what {
	case "":
	case "regained":
		w.all[0].storms.regained = w.now
	case "restored":
		age := 30 * time.Minute
		a.duration("age", &age)
		w.restore(age)
	default:
		a.fail(fmt.Errorf("unknown API server state %q", what))
	}
	w.reconcile()
}

// restore simulates the restore of a backup of that age, in which every node is healthy and has no case, pause or taint. The
// controller restarts, and the control plane gives each kubelet a new grace period.
func (w *World) restore(age time.Duration) {
	w.crash(15 * time.Second)
	for _, n := range w.all {
		n.ctl.stored, n.ctl.written, n.requests = fencing.Case{}, false, nil
		n.node.Paused, n.node.Taint = "", fencing.TaintFacts{}
		n.lease.RenewedAt, n.restoredAt = n.now.Add(-age), n.now
		n.setReady(fencing.ReadyTrue)
		n.scheduleNotReady()
	}
}

// cmdWaiting makes another case wait for the budget. Without a name, it clears the wait list.
func (w *World) cmdWaiting(a *args) {
	v := fencing.BudgetWaiter{Node: a.word(), Since: w.now}
	a.number("terminating", &v.Terminating)
	a.number("stateful-sets", &v.StatefulSets)
	a.number("volumes", &v.Volumes)
	a.number("full-budgets", &v.ExhaustedPDBs)
	a.string("domain", &v.Domain)
	a.boolean("domain-full", &v.DomainFull)
	w.cluster.Waiting = nil
	if v.Node != "" {
		w.cluster.Waiting = []fencing.BudgetWaiter{v}
	}
	w.reconcile()
}
