package scenario

import (
	"cmp"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// statefulPod is the pod that taint.fast deletes first after "workloads stateful".
const statefulPod = "db-0"

// slowDeletion is how long that deletion takes after "workloads slow".
const slowDeletion = 8 * time.Second

// deletionState describes the deletion of statefulPod.
type deletionState struct {
	slow, terminating bool
	// beforeTaint is set if the pod was deleted on an untainted node, until the case closes.
	beforeTaint bool
}

// observeStatefulPod adds the pod and the progress of its deletion.
func (w *World) observeStatefulPod(o *fencing.Observation) {
	o.Deferral = w.ctl.deferral
	o.Workloads.Stateful = w.statefulPods()
	if w.deletion.terminating {
		o.Workloads.StatefulTerminating = o.Workloads.Stateful > 0 && !w.node.Taint.Present
		o.OwnerLookup = &fencing.OwnerLookup{}
	}
}

func (w *World) statefulPods() int {
	if w.stateful && slices.Contains(w.work.Leaving, statefulPod) {
		return 1
	}
	return 0
}

// trackDeferral updates the leader's progress under a deferred taint.
func (w *World) trackDeferral() {
	f := &w.ctl.deferral
	if !w.node.Taint.Deferred || w.node.Paused != "" || w.policy.Mode == fencing.Observe {
		*f = fencing.Deferral{}
		return
	}
	if f.Since.IsZero() {
		f.Since = w.now
	}
	f.Pending = !w.ctl.deletionDue.IsZero()
	if f.DoneAt.IsZero() && w.statefulPods() == 0 {
		f.DoneAt = w.now
	}
}

// forceDelete deletes the stateful pod under or before a deferred taint, and otherwise all pods. Stuck pods have finalizers.
func (w *World) forceDelete(c fencing.Case) {
	if w.node.Taint.Present && !w.node.Taint.Deferred {
		w.work.Lingering = 0
		if !w.stuck {
			w.work.Leaving = nil
			w.printf("pods    are gone")
		}
		w.reconcileSoon()
		return
	}
	switch {
	case !w.deletion.slow:
		w.deleteStatefulPod(c)
	case w.ctl.deletionDue.IsZero():
		due := w.now.Add(slowDeletion)
		w.ctl.deletionDue = due
		w.at(due, "deletion", func(w *World) bool { return w.ctl.deletionDue.Equal(due) }, func(w *World) {
			w.ctl.deletionDue = time.Time{}
			if w.passesFinalCheck(w.ctl.stored, fencing.ActionForceDelete) {
				w.deleteStatefulPod(w.ctl.stored)
			}
		})
	}
}

// trackDeletion cancels a slow deletion that the decision no longer asks for. It also checks that a case does not end silently if
// the boot whose pod it has deleted is still running (S11).
func (w *World) trackDeletion(old *fencing.Case, d *fencing.Decision) {
	if !slices.ContainsFunc(d.Actions, func(a fencing.Action) bool { return a.Kind == fencing.ActionForceDelete }) {
		w.ctl.deletionDue = time.Time{}
	}
	closes := d.Case.State == fencing.Closed
	sameBoot := w.heartbeating() && w.node.BootID == old.BootID
	if closes && sameBoot && w.deletion.beforeTaint {
		w.violation("S11", "the case closes without an alert, although it has deleted a pod of the boot that is still running")
	}
	if closes || d.Case.State == fencing.Distrusted {
		w.deletion.beforeTaint = false
	}
}

func (w *World) deleteStatefulPod(c fencing.Case) {
	if w.node.Taint.Present {
		w.checkEviction(c, "a stateful pod is deleted")
	} else {
		w.deletion.beforeTaint = true
		w.checkTaint(c)
		if !w.deletion.terminating || w.ctl.stored.State != fencing.Tainting {
			w.violation("S9", "a stateful pod is deleted before the taint, although it is not terminating or no taint is intended")
		}
	}
	if !w.stuck {
		w.ctl.deferral.DeletedAt = w.now
		w.work.Leaving = slices.DeleteFunc(slices.Clone(w.work.Leaving), func(pod string) bool { return pod == statefulPod })
		w.printf("pods    %s is gone", statefulPod)
		w.reconcileSoon()
	}
}

func (w *World) completeTaint(c fencing.Case) {
	w.checkEviction(c, "the taint's effect is changed")
	cutOff := w.sameBootRunning() && !w.machine.alive && w.node.Ready == fencing.ReadyUnknown
	if cutOff && w.node.BootID != cmp.Or(c.Taint.BootID, c.BootID) {
		w.violation("S4", "the taint's effect is changed while a later boot is running without heartbeats")
	}
	w.node.Taint.Deferred = false
	w.printf("node    the taint's effect is NoExecute")
	w.evacuate()
	w.reconcileSoon()
}

// checkEviction checks a step that makes pods leave under a deferred taint (S5, S10).
func (w *World) checkEviction(c fencing.Case, what string) {
	if t := w.node.Taint; !t.Deferred || t.Case != c.Name {
		w.violation("S10", "%s without the case's deferred taint", what)
	}
	if w.node.Paused != "" {
		w.violation("S5", "%s while the node is paused", what)
	}
}
