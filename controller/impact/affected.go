package impact

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Recovery is how long a workload is down that runs elsewhere after its node has lost its power.
type Recovery struct {
	// Seconds since the machine lost its power; absent when nobody knows: somebody has to say that the machine is off.
	Seconds int `json:"seconds,omitempty"`
	// Basis is what that rests on.
	Basis Basis `json:"basis"`
	// Cases is how many were measured.
	Cases int `json:"cases,omitempty"`
}

// Basis is what a time rests on. Its values are stable.
type Basis string

// What times rest on.
const (
	// Measured: earlier cases of this cluster, from the node's last sign of life until its workloads ran elsewhere.
	Measured Basis = "Measured"
	// Policy: the times of the group's policy.
	Policy Basis = "Policy"
	// Documented: what docs/performance.md has for the default settings.
	Documented Basis = "Documented"
	// Kubernetes: nodefence does not let the node's workloads go, and Kubernetes' own deadlines count.
	Kubernetes Basis = "Kubernetes"
	// Person: nodefence does not, and Kubernetes waits until a person says that the machine is off.
	Person Basis = "Person"
)

// What Kubernetes does by itself (docs/safety.md, S16): after 50 s a silent node is not Ready, 300 s later its pods are
// deleted, and 360 s after that their volumes are detached.
const (
	evictedAfter  = 350 * time.Second
	detachedAfter = evictedAfter + 360*time.Second
)

// hit is a workload that loses pods.
type affected struct {
	*workload
	// lost are those that it loses, and there those of them on the lost nodes.
	lost, onLostNodes, stuck int
	down                     *Recovery
	reasons                  []Reason
}

// hits are all of them.
type affectedSet map[*workload]*affected

func (all affectedSet) of(p *pod) *affected {
	if all[p.workload] == nil {
		all[p.workload] = &affected{workload: p.workload}
	}
	return all[p.workload]
}

// lose counts a pod on a lost node.
func (a *affected) addLost(s *Snapshot, p *pod) {
	a.lost++
	a.onLostNodes++
	if p.immovable != "" {
		a.addStuck(&Reason{Cause: p.immovable})
		return
	}
	down, released := s.released[s.nodes[p.node].object.Name]
	switch {
	case released:
	case !generatesPodNames(a.Owner):
		down = Recovery{Basis: Person}
	case len(p.claims) > 0:
		down = Recovery{Seconds: int(detachedAfter.Seconds()), Basis: Kubernetes}
	default:
		down = Recovery{Seconds: int(evictedAfter.Seconds()), Basis: Kubernetes}
	}
	if a.down == nil || down.Basis == Person || a.down.Basis != Person && down.Seconds > a.down.Seconds {
		a.down = &down
	}
}

// displace counts a pod on another node that has to make room.
func (a *affected) addDisplaced(p *pod) {
	a.lost++
	a.addReason(&Reason{Cause: Displaced, Estimated: true})
	if p.immovable != "" {
		a.addStuck(&Reason{Cause: p.immovable})
	}
}

// stick counts one that runs nowhere else.
func (a *affected) addStuck(why *Reason) {
	a.stuck++
	a.addReason(why)
}

func (a *affected) addReason(why *Reason) {
	i := slices.IndexFunc(a.reasons, func(r Reason) bool { return r.Cause == why.Cause })
	if i < 0 {
		i = len(a.reasons)
		a.reasons = append(a.reasons, *why)
	}
	a.reasons[i].Pods++
}

// result says what becomes of the workload, and whether that is worth a word: a static pod beside others is none.
func (a *affected) result() (Workload, bool) {
	namespace, name, _ := strings.Cut(a.Name, "/")
	pods := len(a.pods)
	w := Workload{Kind: a.Kind, Namespace: namespace, Name: name, Pods: pods, Lost: a.lost, Stuck: a.stuck}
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

// breakBudgets notes the PodDisruptionBudgets that the loss breaks.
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
