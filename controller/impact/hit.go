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
type hit struct {
	*workload
	// lost are those that it loses, and there those of them on the lost nodes.
	lost, there, stuck int
	down               *Recovery
	reasons            []Reason
}

// hits are all of them.
type hits map[*workload]*hit

func (all hits) of(p *pod) *hit {
	if all[p.by] == nil {
		all[p.by] = &hit{workload: p.by}
	}
	return all[p.by]
}

// lose counts a pod on a lost node.
func (h *hit) lose(s *Snapshot, p *pod) {
	h.lost++
	h.there++
	if p.fate != "" {
		h.stick(&Reason{Cause: p.fate})
		return
	}
	down, released := s.released[s.nodes[p.node].object.Name]
	switch {
	case released:
	case !renamed(h.Owner):
		down = Recovery{Basis: Person}
	case len(p.claims) > 0:
		down = Recovery{Seconds: int(detachedAfter.Seconds()), Basis: Kubernetes}
	default:
		down = Recovery{Seconds: int(evictedAfter.Seconds()), Basis: Kubernetes}
	}
	if h.down == nil || down.Basis == Person || h.down.Basis != Person && down.Seconds > h.down.Seconds {
		h.down = &down
	}
}

// displace counts a pod on another node that has to make room.
func (h *hit) displace(p *pod) {
	h.lost++
	h.note(&Reason{Cause: Displaced, Estimated: true})
	if p.fate != "" {
		h.stick(&Reason{Cause: p.fate})
	}
}

// stick counts one that runs nowhere else.
func (h *hit) stick(why *Reason) {
	h.stuck++
	h.note(why)
}

func (h *hit) note(why *Reason) {
	i := slices.IndexFunc(h.reasons, func(r Reason) bool { return r.Cause == why.Cause })
	if i < 0 {
		i = len(h.reasons)
		h.reasons = append(h.reasons, *why)
	}
	h.reasons[i].Pods++
}

// result says what becomes of the workload, and whether that is worth a word: a static pod beside others is none.
func (h *hit) result() (Workload, bool) {
	namespace, name, _ := strings.Cut(h.Name, "/")
	pods := len(h.pods)
	w := Workload{Kind: h.Kind, Namespace: namespace, Name: name, Pods: pods, Lost: h.lost, Stuck: h.stuck}
	switch {
	case h.stuck == pods:
		w.Outcome = Gone
	case h.lost == pods:
		w.Outcome = Interrupted
	case h.stuck > 0:
		w.Outcome = Fewer
	default:
		w.Outcome = Moves
	}
	if h.stuck < h.lost {
		w.Down = h.down
	}
	few := pods >= 3 && h.lost < pods && 2*(pods-h.lost) <= pods && !renamed(h.Owner)
	if few {
		h.reasons = append(h.reasons, Reason{Cause: Majority, Pods: h.lost, Estimated: true, detail: fmt.Sprintf("%d of %d", pods-h.lost, pods)})
	}
	if h.there == pods && w.Outcome == Interrupted {
		h.reasons = append(h.reasons, Reason{Cause: AllTogether, Pods: h.lost})
	}
	for i := range h.reasons {
		h.reasons[i].speak()
	}
	w.Reasons = h.reasons
	return w, h.Kind != "StaticPod" || few || h.lost == pods
}

// breakBudgets notes the PodDisruptionBudgets that the loss breaks.
func (s *Snapshot) breakBudgets(hits hits) {
	lost := map[*budget]int{}
	covers := func(h *hit, then func(*budget)) {
		of := s.pods[h.pods[0]].of
		for _, b := range s.budgets[of.namespace] {
			if b.selector.Matches(of.labels) {
				then(b)
			}
		}
	}
	for _, h := range hits {
		covers(h, func(b *budget) { lost[b] += h.lost })
	}
	for _, h := range hits {
		covers(h, func(b *budget) {
			if left := max(0, b.healthy-lost[b]); left < b.desired {
				h.reasons = append(h.reasons, Reason{Cause: Budget, Pods: lost[b], detail: fmt.Sprintf("%s requires %d healthy pods but would have %d", b.name, b.desired, left)})
			}
		})
	}
}
