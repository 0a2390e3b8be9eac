package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// Doubts returns the stored reasons to doubt the path's Off readings.
func (p MachineProvider) Doubts() fencing.Doubts {
	return fencing.Doubts{ContradictedSince: fromSeconds(p.WrongSince), TroubleAt: fromSeconds(p.TroubleSince), HasChassis: p.HasChassis}
}

// SetDoubts stores the reasons to doubt the path's Off readings.
func (p *MachineProvider) SetDoubts(d fencing.Doubts) {
	p.WrongSince, p.TroubleSince, p.HasChassis = inSeconds(d.ContradictedSince), inSeconds(d.TroubleAt), d.HasChassis
}

// inSeconds returns t as the API server stores it, or nil for the zero time.
func inSeconds(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	return &metav1.Time{Time: t.UTC().Truncate(time.Second)}
}

func fromSeconds(t *metav1.Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.UTC()
}
