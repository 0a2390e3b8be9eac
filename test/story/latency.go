package story

import (
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// taintLatency returns nodefence's own delay, as seen by a watch: the time from "proof complete and node NotReady" to
// the taint. The proof is complete at the response to the last reading before the decision to taint.
func (w *World) taintLatency(fc *v1alpha1.FencingCase, since time.Time) (time.Duration, bool) {
	taints := w.watch.tainted(fc.Spec.NodeName, since)
	notReadyAt := w.watch.notReady(fc.Spec.NodeName, since)
	if len(taints) == 0 || notReadyAt.IsZero() || fc.Status.Taint == nil || fc.Status.Taint.IntendedAt == nil {
		return 0, false
	}
	due := notReadyAt
	for _, history := range fc.Status.Witnesses {
		for i := range history.Readings {
			r := &history.Readings[i]
			if r.AnsweredAt != nil && !r.AnsweredAt.After(fc.Status.Taint.IntendedAt.Time) && r.AnsweredAt.After(due) {
				due = r.AnsweredAt.Time
			}
		}
	}
	return taints[0].at.Sub(due), true
}
