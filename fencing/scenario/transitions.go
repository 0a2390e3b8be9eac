package scenario

import "github.com/nodefence/nodefence/fencing"

// checkTransition checks that a decision changes the state only as fencing.Transitions allows.
func (w *World) checkTransition(from, to fencing.CaseState) {
	if !from.CanBecome(to) {
		w.violation("S9", "the state machine has no transition from %q to %q", from, to)
	}
}
