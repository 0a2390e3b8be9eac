package survey

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// No workload suffers while a few healthy machines cannot be fenced, so their alerts are Info at first. This file decides when they page.

const (
	// pageAfter is how long a machine may be without protection before it pages, and stableAfter how long it must work to end that time.
	pageAfter, stableAfter = 24 * time.Hour, time.Hour
	// peersCheckedWithin is the time after an alert in which the checks of other machines show how far its cause extends.
	peersCheckedWithin = 3 * time.Minute
)

// losesProtection reports whether the machine cannot be fenced, or only through its fallback.
func losesProtection(r fencing.Fenceability) bool {
	return !r.Fenceable() || r.Warning && !forecast(r.Reason)
}

// forecast reports whether a warning with this reason is about a future problem.
func forecast(r fencing.Reason) bool {
	return r == fencing.ReasonSetting || r == fencing.ReasonTrustEnds || r == fencing.ReasonStorageBlocked
}

// lapse is a time without protection, whatever its reasons. The FencingMachine keeps it for the next leader.
type lapse struct {
	// since is zero if there is none. interrupted is since when the machine has worked again, or zero.
	since, interrupted time.Time
}

// note adds the result of a check. A single failed check neither starts nor continues a lapse.
func (l *lapse) note(lost, repeated bool, now time.Time) {
	if !l.interrupted.IsZero() && now.Sub(l.interrupted) >= stableAfter {
		*l = lapse{}
	}
	now = now.Truncate(time.Second) // It is stored in seconds.
	switch {
	case lost && repeated:
		l.interrupted = time.Time{}
		if l.since.IsZero() || l.since.After(now) { // An earlier leader's clock may have been ahead.
			l.since = now
		}
	case !lost && !l.since.IsZero() && l.interrupted.IsZero():
		l.interrupted = now
	}
}

func (l *lapse) active() bool { return !l.since.IsZero() && l.interrupted.IsZero() }

func (l *lapse) overdue(now time.Time) bool { return l.active() && now.Sub(l.since) >= pageAfter }

func (l *lapse) store(s *v1alpha1.FencingMachineStatus) {
	if !l.since.IsZero() {
		s.ProblemSince = &metav1.Time{Time: l.since}
	}
	if !l.interrupted.IsZero() {
		s.ProblemEndedAt = &metav1.Time{Time: l.interrupted}
	}
}

// storedLapse returns the lapse in the node's FencingMachine. An earlier version has stored only the condition.
func (s *Survey) storedLapse(n *corev1.Node) (l lapse) {
	known, _ := s.prober.Memory.Machines.Get(n.Name)
	switch c := apimeta.FindStatusCondition(known.Conditions, memory.Fenceable); {
	case known.NodeUID != string(n.UID):
	case known.ProblemSince != nil:
		l.since = known.ProblemSince.Time
		if known.ProblemEndedAt != nil {
			l.interrupted = known.ProblemEndedAt.Time
		}
	case c != nil && c.Status == metav1.ConditionFalse:
		l.since = c.LastTransitionTime.Time
	}
	return l
}

// urgent reports whether a machine's confirmed problem cannot wait. The caller holds mu.
func (s *Survey) urgent(node string, k *surveyed, r fencing.Fenceability, now time.Time) bool {
	// A provider that describes the wrong state or machine could cause a wrong taint.
	misleads := r.Reason == fencing.ReasonWrongMachine || r.Reason == fencing.ReasonOffWhileReady || r.Reason == fencing.ReasonWitnessesDisagree
	if misleads || !losesProtection(r) || k.lapse.overdue(now) {
		return true
	}
	// An older alert leaves the page to the machines that have failed since. They may only be restarting their BMCs.
	recent := now.Sub(k.alerted) < peersCheckedWithin
	affected := func(peer *surveyed) bool {
		if !recent {
			return peer.lapse.active() && peer.open() && !peer.paged
		}
		sameCause := peer.last == r.Reason && !unavailable(r.Reason) // This machine confirms the peer's first failure.
		return peer.lapse.active() || sameCause
	}
	return slices.ContainsFunc(s.providers[node], func(provider string) bool {
		all, lost := 0, 0
		for name, providers := range s.providers {
			if provider != "" && !slices.Contains(providers, provider) {
				continue
			}
			peer := s.nodes[name]
			if peer == nil && s.prober.Memory.Nodes.Forgotten(name) {
				continue
			}
			all++
			if peer != nil && !peer.inMaintenance && !peer.obstructed && affected(peer) {
				lost++
			}
		}
		return 2*lost > all
	})
}

// graded returns the notice as Info, unless it is urgent or the channels need a page.
func (s *Survey) graded(n message.Notice, urgent bool) message.Notice {
	info := n
	info.Entry.Severity = fencing.Info
	if channels, ok := s.reporter.Notifier.(interface{ MustPage(message.Notice) bool }); urgent || ok && channels.MustPage(info) {
		return n
	}
	return info
}

// noteProviders records the providers among whose machines a node counts, even while it is down. A node without any is compared
// with the whole cluster, for which "" stands. The caller holds mu.
func (s *Survey) noteProviders(node string) {
	delete(s.providers, node)
	var a fleet.Assignment
	if n, there := s.prober.Kube.Node(node); there {
		a = s.prober.Fleet.Assign(n)
	}
	if a.Policy.SurveyEvery == 0 {
		return
	}
	for _, path := range a.Paths {
		s.providers[node] = append(s.providers[node], path.Provider)
	}
	if len(a.Paths) == 0 {
		s.providers[node] = []string{""}
	}
}

// recheckUnpaged checks the machines whose alerts are Info, so that a repaired one does not count towards a majority. The caller holds mu.
func (s *Survey) recheckUnpaged(now time.Time) {
	var nodes []string
	for name, k := range s.nodes {
		if k.open() && !k.paged && !k.inFlight && now.Sub(k.checked) >= recheckAfter {
			nodes = append(nodes, name)
		}
	}
	s.checkSoon(nodes, now)
}
