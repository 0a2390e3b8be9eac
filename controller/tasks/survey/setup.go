package survey

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
)

// An installation starts in Observe mode, with unpinned certificates and untried accounts. No protection is lost there, so the
// channels hear of a machine only once it has become worse, or has left that mode.

// grade orders the results of a check, from worst to best.
type grade int

const (
	unfenceable grade = iota
	fenceableWithWarning
	faultless
)

func gradeOf(r fencing.Fenceability) grade {
	switch {
	case r.Reason == "":
		return faultless
	case r.Fenceable():
		return fenceableWithWarning
	}
	return unfenceable
}

// noteGrade adds a result to s.best, and sets s.muted.
func (s *surveyed) noteGrade(a fleet.Assignment, r fencing.Fenceability) {
	got := gradeOf(r)
	s.best = max(s.best, got)
	if got == faultless {
		return
	}
	observing := len(a.Paths) > 0 && a.Policy.Mode == fencing.Observe // Without a usable group, that mode is only a fallback.
	muted := observing && got == s.best && !s.open()
	if s.muted && !muted { // Confirming the problem again gives the other machines time to join its alert.
		s.alertState = alertState{unavailableSince: s.unavailableSince}
	}
	s.muted = muted
}

// storedGrade returns the best result that the node's FencingMachine shows evidence of.
func (s *Survey) storedGrade(n *corev1.Node) grade {
	known, _ := s.prober.Memory.Machines.Get(n.Name)
	c := memory.MachineResult(&known)
	if c == nil || known.NodeUID != string(n.UID) {
		return unfenceable
	}
	wasRead := slices.ContainsFunc(known.Providers, func(p v1alpha1.MachineProvider) bool { return p.ProvedAt != nil })
	switch {
	case c.Reason == memory.ReadyReason:
		return faultless
	case c.Status == metav1.ConditionTrue, wasRead && unavailable(fencing.Reason(c.Reason)):
		return fenceableWithWarning
	}
	return unfenceable
}
