package impact

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// affected is a workload that loses pods.
type affected struct {
	*workload
	// lost includes preempted pods, onLostNodes does not, and stuck counts those that find no other
	// node.
	lost, onLostNodes, stuck int
	unjudged                 int
	down                     *Recovery
	reasons                  []Reason
}

type affectedSet map[*workload]*affected

func (all affectedSet) of(p *pod) *affected {
	if all[p.workload] == nil {
		all[p.workload] = &affected{workload: p.workload}
	}
	return all[p.workload]
}

// addLost counts a pod on a lost node.
func (a *affected) addLost(sim *simulation, p *pod) {
	a.lost++
	a.onLostNodes++
	if p.immovable != "" {
		a.addStuck(&Reason{Cause: p.immovable})
		return
	}
	down := sim.downtime(p)
	if a.down == nil || down.Basis == Person || a.down.Basis != Person && down.Seconds > a.down.Seconds {
		a.down = &down
	}
}

// addDisplaced counts a pod that is preempted on a surviving node.
func (a *affected) addDisplaced(p *pod) {
	a.lost++
	a.addReason(&Reason{Cause: Displaced, Estimated: true})
	if p.immovable != "" {
		a.addStuck(&Reason{Cause: p.immovable})
	}
}

// addStuck counts a pod that cannot run elsewhere.
func (a *affected) addStuck(why *Reason) {
	a.stuck++
	a.addReason(why)
}

// addUnjudged counts a pod that found a node, if the model lacks something that it depends on.
func (a *affected) addUnjudged(s *Snapshot, p *pod) {
	reasons := s.unjudged(p)
	if len(reasons) > 0 {
		a.unjudged++
	}
	for i := range reasons {
		a.addReason(&reasons[i])
	}
}

func (a *affected) addReason(why *Reason) {
	i := slices.IndexFunc(a.reasons, func(r Reason) bool { return r.Cause == why.Cause })
	if i < 0 {
		i = len(a.reasons)
		a.reasons = append(a.reasons, *why)
	}
	a.reasons[i].Pods++
}

// result returns the workload's outcome and whether to report it. A static pod is not reported
// while most of its peers survive.
func (a *affected) result() (Workload, bool) {
	namespace, name, _ := strings.Cut(a.Name, "/")
	pods := len(a.pods)
	w := Workload{Kind: cmp.Or(a.shownKind, a.Kind), Namespace: namespace, Name: name, Pods: pods, Lost: a.lost, Stuck: a.stuck, Unjudged: a.unjudged}
	switch {
	case a.stuck == pods:
		w.Outcome = Gone
	case a.lost == pods:
		w.Outcome = Interrupted
	case a.stuck > 0:
		w.Outcome = Fewer
	default:
		w.Outcome = Moves
	}
	if a.stuck < a.lost {
		w.Down = a.down
	}
	few := pods >= 3 && a.lost < pods && 2*(pods-a.lost) <= pods && !generatesPodNames(a.Owner)
	if few {
		a.reasons = append(a.reasons, Reason{Cause: Majority, Pods: a.lost, Estimated: true, detail: fmt.Sprintf("%d of %d", pods-a.lost, pods)})
	}
	if a.onLostNodes == pods && w.Outcome == Interrupted {
		a.reasons = append(a.reasons, Reason{Cause: AllTogether, Pods: a.lost})
	}
	for i := range a.reasons {
		a.reasons[i].fillText()
	}
	w.Reasons = a.reasons
	return w, a.Kind != "StaticPod" || few || a.lost == pods
}

// addBrokenBudgets adds a reason for each PodDisruptionBudget that the loss violates.
func (s *Snapshot) addBrokenBudgets(all affectedSet) {
	lost := map[*budget]int{}
	covers := func(h *affected, then func(*budget)) {
		of := s.pods[h.pods[0]].template
		for _, b := range s.budgets[of.namespace] {
			if b.selector.Matches(of.labels) {
				then(b)
			}
		}
	}
	for _, h := range all {
		covers(h, func(b *budget) { lost[b] += h.lost })
	}
	for _, h := range all {
		covers(h, func(b *budget) {
			if left := max(0, b.healthy-lost[b]); left < b.desired {
				h.reasons = append(h.reasons, Reason{Cause: Budget, Pods: lost[b], detail: fmt.Sprintf("%s requires %d healthy pods but would have %d", b.name, b.desired, left)})
			}
		})
	}
}
