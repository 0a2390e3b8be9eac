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
	// lostPods includes preempted pods, onLostNodes does not, and stuck counts those that find no other
	// node.
	lostPods           []*pod
	onLostNodes, stuck int
	unjudged           int
	down               *Recovery
	reasons            []Reason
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
	a.lostPods = append(a.lostPods, p)
	a.onLostNodes++
	if p.immovable != "" {
		a.addStuck(&Reason{Cause: p.immovable})
		return
	}
	down := sim.downtime(p)
	if a.down == nil || down.Basis == NeedsOperator || a.down.Basis != NeedsOperator && down.Seconds > a.down.Seconds {
		a.down = &down
	}
}

// addDisplaced counts a pod that is preempted on a surviving node.
func (a *affected) addDisplaced(p *pod) {
	a.lostPods = append(a.lostPods, p)
	a.addReason(&Reason{Cause: displacedPod, Estimated: true})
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
	lost := len(a.lostPods)
	w := Workload{Kind: cmp.Or(a.shownKind, a.Kind), Namespace: namespace, Name: name, Pods: pods, Lost: lost, Stuck: a.stuck, Unjudged: a.unjudged}
	switch {
	case a.stuck == pods:
		w.Outcome = Gone
	case lost == pods:
		w.Outcome = Interrupted
	case a.stuck > 0:
		w.Outcome = Fewer
	default:
		w.Outcome = Moves
	}
	if a.stuck < lost {
		w.Down = a.down
	}
	few := pods >= 3 && lost < pods && 2*(pods-lost) <= pods && !generatesPodNames(a.Owner)
	if few {
		a.reasons = append(a.reasons, Reason{Cause: majority, Pods: lost, Estimated: true, detail: fmt.Sprintf("%d of %d", pods-lost, pods)})
	}
	if a.onLostNodes == pods && w.Outcome == Interrupted {
		a.reasons = append(a.reasons, Reason{Cause: allTogether, Pods: lost})
	}
	for i := range a.reasons {
		a.reasons[i].fillText()
	}
	w.Reasons = a.reasons
	return w, a.Kind != "StaticPod" || few || lost == pods
}

// addViolatedPDBs adds a reason for each PodDisruptionBudget that the loss violates.
func (s *Snapshot) addViolatedPDBs(all affectedSet) {
	lost := map[*disruptionBudget]int{}
	covering := map[*affected][]*disruptionBudget{}
	for _, h := range all {
		for _, b := range s.pdbs[s.pods[h.pods[0]].template.namespace] {
			if n := b.countCovered(h.lostPods); n > 0 {
				lost[b] += n
				covering[h] = append(covering[h], b)
			}
		}
	}
	for h, budgets := range covering {
		for _, b := range budgets {
			if left := max(0, b.healthy-lost[b]); left < b.desired {
				h.reasons = append(h.reasons, Reason{Cause: violatedPDB, Pods: lost[b], detail: fmt.Sprintf("%s requires %d healthy pods but would have %d", b.name, b.desired, left)})
			}
		}
	}
}

// countCovered returns how many of the pods the budget selects. A workload's pods can have different budgets, as a
// database's primary and its standbys do.
func (b *disruptionBudget) countCovered(pods []*pod) (n int) {
	for _, p := range pods {
		if b.selector.Matches(p.template.labels) {
			n++
		}
	}
	return n
}
