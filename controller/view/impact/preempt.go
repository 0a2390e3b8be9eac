package impact

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// victims are the pods to preempt on one node.
type victims struct {
	node int32
	pods []int32 // highest priority first
}

// preempt evicts lower-priority pods to make room, as the scheduler does, and reports whether it
// succeeded. It picks the node with the least important victims.
func (sim *simulation) preempt(p *pod, roomless nodeSet) bool {
	if policy := p.template.spec.PreemptionPolicy; policy != nil && *policy == corev1.PreemptNever {
		return false
	}
	var best *victims
	seen := 0
	roomless.each(sim.startWord, func(n int32) bool {
		v := sim.victimsOn(n, p.template)
		if v == nil {
			return true
		}
		if best == nil || sim.cheaper(v, best) {
			best = v
		}
		seen++
		return seen < maxCandidates
	})
	if best == nil {
		return false
	}
	for _, at := range best.pods {
		victim := &sim.s.pods[at]
		sim.displaced[at] = true
		sim.adjustFree(best.node, victim.template.requests, 1)
		if victim.workload != nil && victim.immovable == "" {
			sim.evicted = append(sim.evicted, victim)
		}
	}
	sim.assign(p, best.node)
	return true
}

// victimsOn returns a minimal set of pods that frees enough capacity, or nil if there is none.
func (sim *simulation) victimsOn(n int32, of *template) *victims {
	var lower []int32
	for _, at := range sim.s.nodes[n].pods {
		if other := &sim.s.pods[at]; priority(other.template) < priority(of) && other.immovable != daemon && other.immovable != staticPod && !sim.displaced[at] {
			lower = append(lower, at)
		}
	}
	if len(lower) == 0 {
		return nil
	}
	free := slices.Clone(sim.freeOn(n))
	for _, at := range lower {
		add(free, sim.s.pods[at].template.requests, 1)
	}
	if !fits(free, of.requests) {
		return nil
	}
	slices.SortStableFunc(lower, func(a, b int32) int {
		return cmp.Compare(priority(sim.s.pods[b].template), priority(sim.s.pods[a].template))
	})
	v := &victims{node: n}
	for _, at := range lower {
		add(free, sim.s.pods[at].template.requests, -1)
		if !fits(free, of.requests) {
			add(free, sim.s.pods[at].template.requests, 1)
			v.pods = append(v.pods, at)
		}
	}
	return v
}

func (sim *simulation) cheaper(a, b *victims) bool {
	first := func(v *victims) int32 { return priority(sim.s.pods[v.pods[0]].template) }
	return cmp.Or(cmp.Compare(first(a), first(b)), cmp.Compare(len(a.pods), len(b.pods))) < 0
}

// add adds requests to free, or subtracts them if sign is -1.
func add(free []int64, requests []amount, sign int64) {
	for _, a := range requests {
		free[a.column] += sign * a.n
	}
}

// adjustFree applies add to this simulation's copy of a node's free capacity.
func (sim *simulation) adjustFree(n int32, requests []amount, sign int64) {
	if sim.free[n] == nil {
		sim.free[n] = slices.Clone(sim.s.nodes[n].free)
	}
	add(sim.free[n], requests, sign)
}
