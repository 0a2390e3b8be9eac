package scenario

import (
	"cmp"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// checkTaintTimes checks that a decision preserves the guarantees in the table of fencing.TaintRecord. A stored case may have
// lacked them before the decision.
func (w *World) checkTaintTimes(old, c *fencing.Case) {
	nodeExists := w.node.Exists && w.node.UID == c.NodeUID
	if nodeExists && taintTimesFitState(old) && !taintTimesFitState(c) {
		w.violation("S9", "the taint's times do not fit the state %s: %+v", c.State, c.Taint)
	}
}

func taintTimesFitState(c *fencing.Case) bool {
	t := &c.Taint
	anySet := func(times ...time.Time) bool { return !cmp.Or(times...).IsZero() }
	if anySet(t.EvacuatedAt, t.StuckAt, t.RecoveringSince, t.RemovedAt) && t.AppliedAt.IsZero() {
		return false
	}
	if anySet(t.EarlyDeletionAt) && t.OffSince.IsZero() {
		return false
	}
	//exhaustive:enforce
	switch c.State {
	case fencing.Suspected, fencing.PoweringOffMachine:
		return !anySet(t.IntendedAt, t.AppliedAt, t.UntaintIntendedAt)
	case fencing.Tainting:
		return anySet(t.OffSince) && anySet(t.IntendedAt) && !anySet(t.WithdrawnAt, t.AppliedAt, t.UntaintIntendedAt)
	case fencing.Tainted, fencing.Recovering:
		return anySet(t.AppliedAt)
	case fencing.Untainting:
		return anySet(t.AppliedAt) && anySet(t.UntaintIntendedAt)
	case fencing.NoCase, fencing.Distrusted, fencing.Closed:
	}
	return true
}
