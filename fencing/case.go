package fencing

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Held reports whether the case is blocked.
func (c Case) Held() bool { return c.Hold.Reason != "" }

// Open reports whether the case exists and is not closed.
func (c Case) Open() bool { return c.State != NoCase && c.State != Closed }

// provisionalFor exceeds the 50 s after which Kubernetes marks an unresponsive node NotReady by
// default (kube-controller-manager --node-monitor-grace-period).
const provisionalFor = time.Minute

// Provisional reports whether the case need not be stored yet: its node is still Ready, no provider
// reports Off, and the decision only reads. Most cases end there, especially if the API server is
// slow. A change of leader loses the readings. A case that lasts is stored anyway, because the node
// lifecycle controller may be down too.
func (d Decision) Provisional(now time.Time) bool {
	c := &d.Case
	young := now.Sub(c.OpenedAt) < provisionalFor && (c.State == Suspected || c.State == Closed)
	noSignOfFailure := c.NotReadySince.IsZero() && !c.readsOff() && !d.KeepNode
	idle := !c.InAction() && !c.Held() && len(c.Requests)+len(c.Storage.Fences)+len(d.Answers) == 0
	onlyReads := !slices.ContainsFunc(d.Actions, func(a Action) bool { return a.Kind != ActionRead })
	return young && noSignOfFailure && idle && onlyReads
}

// InAction reports whether the case counts against the budget (S6): from the intent to power off
// until the workloads have left, and while a withdrawn taint may still arrive. A machine that went
// off by itself otherwise does not count.
func (c Case) InAction() bool {
	switch c.State {
	case Suspected:
		return !c.Taint.WithdrawnAt.IsZero()
	case PoweringOffMachine:
		return true
	}
	return c.sentPowerOff() && c.FailingOver()
}

// FailingOver reports whether a failover is in progress: from the first intent until the workloads have
// left. It also ends if someone removes the taint, or if the workloads are stuck, which may last
// for days.
func (c Case) FailingOver() bool {
	switch c.State {
	case PoweringOffMachine, Tainting:
		return true
	case Tainted, Recovering, Untainting:
		return c.Taint.EvacuatedAt.IsZero() && c.Taint.RemovedAt.IsZero() && c.Taint.StuckAt.IsZero()
	}
	return false
}

// ReportedOff reports whether the machine reads Off, proved or not, or the case's taint is on the
// Node.
func (c Case) ReportedOff() bool { return c.Open() && (c.readsOff() || c.Taint.on()) }

// Explained reports whether the node's failure does not suggest a network problem: its machine is
// proved off, or it was empty and drained or shut down (S6). A storage fence explains nothing.
func (c Case) Explained(n NodeFacts) bool {
	drained := c.heldEmpty() && (n.Draining() || !c.ShutdownAt.IsZero())
	stillOff := !c.ProvedOffAt.IsZero() && c.Verdict.Reason == ReasonOffNotProved // A new leader repeats the proof.
	taintedAsOff := c.Taint.on() && !c.Verdict.Kind.alive() && !c.Storage.MayBeInEffect()
	off := c.Verdict.Kind == VerdictOff || stillOff || taintedAsOff
	return c.Open() && (off || drained)
}

// PoweredOff reports whether nodefence may have powered the machine off in this case. Such a machine counts against
// Budget.MaxUnhealthy until its node is back or deleted (S6). So does one with an adopted taint, whose history is lost.
func (c Case) PoweredOff() bool {
	return c.Open() && (c.sentPowerOff() || (c.Taint.on() && c.Taint.IntendedAt.IsZero()))
}

// Clone returns a deep copy of the case.
func (c Case) Clone() Case {
	c = c.shallowClone()
	x := &c.Exposure
	x.Running, x.Released, x.Suspects = slices.Clone(x.Running), slices.Clone(x.Released), slices.Clone(x.Suspects)
	for i := range c.Histories {
		for k, e := range c.Histories[i].Readings {
			own := *e
			c.Histories[i].Readings[k] = &own
		}
	}
	return c
}

// TakenOver returns the case as a new leader must continue it. Streaks continue, but the proof
// window restarts, because it must be measured on one clock (S1).
func (c Case) TakenOver() Case {
	c = c.shallowClone()
	for i := range c.Histories {
		history := &c.Histories[i]
		history.Streak.CountedFrom = time.Time{}
		history.Retry.Until = time.Time{}
		history.UpSince = time.Time{}
		history.ChassisOnSince = time.Time{}
	}
	return c
}

// CaseName returns the same name to every controller that sees a node fail after the same renewal
// (S8). If a paused process or a partition leaves two leaders, the second fails to create the case
// and uses the existing one.
func CaseName(node NodeFacts, lease LeaseFacts) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s/%d", node.UID, node.BootID, lease.RenewedAt.UnixMicro()))
	name := node.Name
	// An object's name has at most 253 characters (RFC 1123 subdomain).
	if len(name) > 240 {
		name = strings.TrimRight(name[:240], "-.")
	}
	return fmt.Sprintf("%s-%x", name, sum[:5])
}
