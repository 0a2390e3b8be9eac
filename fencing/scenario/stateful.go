package scenario

import (
	"slices"

	"github.com/nodefence/nodefence/fencing"
)

// statefulPod is the pod that taint.fast deletes first after "workloads stateful".
const statefulPod = "db-0"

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
	if f.DoneAt.IsZero() && w.statefulPods() == 0 {
		f.DoneAt = w.now
	}
}

// forceDelete deletes the stateful pod under a deferred taint, and otherwise all pods. Stuck pods have finalizers.
func (w *World) forceDelete(c fencing.Case) {
	if !w.node.Taint.Deferred {
		w.work.Lingering = 0
		if !w.stuck {
			w.work.Leaving = nil
			w.printf("pods    are gone")
		}
		w.reconcileSoon()
		return
	}
	w.checkEviction(c, "a stateful pod is deleted")
	if !w.stuck {
		w.work.Leaving = slices.DeleteFunc(slices.Clone(w.work.Leaving), func(pod string) bool { return pod == statefulPod })
		w.printf("pods    %s is gone", statefulPod)
		w.reconcileSoon()
	}
}

func (w *World) completeTaint(c fencing.Case) {
	w.checkEviction(c, "the taint's effect is changed")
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
