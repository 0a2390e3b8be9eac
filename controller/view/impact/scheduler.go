package impact

import "slices"

// simulation reschedules the pods of the lost nodes without changing the Snapshot.
type simulation struct {
	s           *Snapshot
	lost, alive nodeSet
	// free and ports hold the changes to nodes that received pods.
	free  map[int32][]int64
	ports map[int32][]hostPort
	// volumes holds the CSI volumes of the nodes that received some.
	volumes map[int32][]*volume
	// evictionPaused marks the zones in which Kubernetes would not evict pods on its own.
	evictionPaused map[string]bool
	// moved lists the nodes that received pods of each template.
	moved map[*template][]int32
	// displaced holds the preempted pods.
	displaced map[int32]bool
	evicted   []*pod // preempted and not yet rescheduled
	startWord int
}

func (s *Snapshot) newSimulation(lost nodeSet) *simulation {
	sim := &simulation{s: s, lost: lost, free: map[int32][]int64{}, ports: map[int32][]hostPort{}, moved: map[*template][]int32{}, displaced: map[int32]bool{}}
	sim.volumes = map[int32][]*volume{}
	sim.evictionPaused = s.pausedZones(lost)
	sim.alive = slices.Clone(s.present)
	sim.alive.without(lost)
	return sim
}

// maxCandidates is how many feasible nodes are compared. It is the scheduler's minimum
// (k8s.io/kubernetes v1.37.2, pkg/scheduler, minFeasibleNodesToFind).
const maxCandidates = 100

// place schedules a pod's replacement, or returns why no node fits.
func (sim *simulation) place(p *pod) *Reason {
	open, why := sim.eligible(p)
	if why != nil {
		return why
	}
	search := open
	if len(sim.displaced) == 0 { // preemption may have freed capacity on other nodes
		search = slices.Clone(open)
		search.and(sim.s.matching(p.template.fitting))
		if search.empty() && priority(p.template) <= sim.s.minPriority {
			return &Reason{Cause: NoCapacity, detail: sim.s.describe(p.template.requests)}
		}
	}
	checks := sim.checks(p)
	best := int32(-1)
	bestShare := 0.0
	seen := 0
	search.each(sim.startWord, func(n int32) bool {
		for i := range checks {
			if !checks[i].fits(n) {
				return true
			}
		}
		if left := sim.freeShare(n, p.template); best < 0 || left > bestShare {
			best = n
			bestShare = left
		}
		seen++
		return seen < maxCandidates
	})
	if best < 0 {
		why, left := sim.explain(p, open, checks)
		if why.Cause == NoCapacity && sim.preempt(p, left) {
			return nil
		}
		return why
	}
	sim.startWord = int(best) / 64
	sim.assign(p, best)
	return nil
}

// eligible returns the surviving nodes that satisfy the pod's volumes, node affinity and
// tolerations.
func (sim *simulation) eligible(p *pod) (nodeSet, *Reason) {
	open := slices.Clone(sim.alive)
	for _, claim := range p.claims {
		v, bound := sim.s.volumes[claim]
		if !bound {
			continue // an unbound claim restricts nothing
		}
		open.and(sim.s.matching(v.nodeFilter))
		if open.empty() {
			return nil, sim.s.volumeReason(v)
		}
	}
	open.and(sim.s.matching(p.template.selected))
	if open.empty() {
		return nil, &Reason{Cause: NodeAffinity}
	}
	open.and(sim.s.matching(p.template.tolerated))
	if open.empty() {
		return nil, &Reason{Cause: Taints}
	}
	return open, nil
}

// check is a node predicate and the cause to report if it excludes the last node.
type check struct {
	cause Cause
	fits  func(int32) bool
}

// checks returns the predicates that depend on other pods, in the order in which they are reported.
func (sim *simulation) checks(p *pod) []check {
	var checks []check
	if len(p.template.ports) > 0 {
		checks = append(checks, check{HostPort, func(n int32) bool { return sim.portsFree(n, p.template.ports) }})
	}
	if needed := sim.s.csiVolumes(p); len(needed) > 0 {
		checks = append(checks, check{attachLimit, func(n int32) bool { return sim.volumesFit(n, needed) }})
	}
	rules := p.template.rules
	if len(rules.affinity) > 0 {
		checks = append(checks, check{PodAffinity, sim.affinityCheck(p.template)})
	}
	for _, one := range rules.antiAffinity {
		checks = append(checks, sim.antiAffinityCheck(one, sim.s.matchedTemplates(one)))
	}
	for _, one := range sim.s.repellingTerms(p.template) {
		checks = append(checks, sim.antiAffinityCheck(one, one.owners))
	}
	if len(rules.spread) > 0 {
		checks = append(checks, check{TopologySpread, sim.spreadCheck(p.template)})
	}
	return append(checks, check{NoCapacity, func(n int32) bool { return fits(sim.freeOn(n), p.template.requests) }})
}

// explain returns the first check that leaves no node, and the nodes that passed the earlier
// checks.
func (sim *simulation) explain(p *pod, open nodeSet, checks []check) (*Reason, nodeSet) {
	left := slices.Clone(open)
	for _, c := range checks {
		next := newNodeSet(len(sim.s.nodes))
		left.each(0, func(n int32) bool {
			if c.fits(n) {
				next.add(n)
			}
			return true
		})
		if !next.empty() {
			left = next
			continue
		}
		// The scheduler may preempt pods to free an attachment, which the model does not.
		why := &Reason{Cause: c.cause, Estimated: c.cause == attachLimit}
		if c.cause == NoCapacity {
			why.detail = sim.s.describe(p.template.requests)
			why.Estimated = !sim.lost.has(p.node) // the pod was preempted
			left.each(0, func(n int32) bool {
				why.Estimated = why.Estimated || fits(sim.s.nodes[n].free, p.template.requests) // another pod took the capacity first
				return !why.Estimated
			})
		}
		return why, left
	}
	return &Reason{Cause: NoCapacity}, left // not reached, because every node failed some check
}

func fits(free []int64, requests []amount) bool {
	for _, a := range requests {
		if a.n > free[a.column] {
			return false
		}
	}
	return true
}

func (sim *simulation) freeOn(n int32) []int64 {
	if changed := sim.free[n]; changed != nil {
		return changed
	}
	return sim.s.nodes[n].free
}

// freeShare scores a node by the fractions of CPU and memory that would remain free. The highest
// score wins.
func (sim *simulation) freeShare(n int32, of *template) (share float64) {
	free := sim.freeOn(n)
	for _, a := range sim.s.nodes[n].allocatable {
		if a.column == cpu || a.column == memory {
			share += float64(free[a.column]) / float64(a.n)
		}
	}
	for _, a := range of.requests {
		if a.column == cpu || a.column == memory {
			share -= float64(a.n) / float64(max(1, sim.s.nodes[n].capacity(a.column)))
		}
	}
	return share
}

func (n *node) capacity(column int) int64 {
	for _, a := range n.allocatable {
		if a.column == column {
			return a.n
		}
	}
	return 0
}

func (sim *simulation) portsFree(n int32, wanted []hostPort) bool {
	for _, w := range wanted {
		if slices.ContainsFunc(sim.s.nodes[n].ports, w.conflicts) || slices.ContainsFunc(sim.ports[n], w.conflicts) {
			return false
		}
	}
	return true
}

// assign reserves a pod's resources, ports and volumes on a node.
func (sim *simulation) assign(p *pod, n int32) {
	if needed := sim.s.csiVolumes(p); len(needed) > 0 {
		sim.volumes[n] = union(sim.volumesOn(n), needed)
	}
	of := p.template
	sim.adjustFree(n, of.requests, -1)
	if len(of.ports) > 0 {
		sim.ports[n] = append(sim.ports[n], of.ports...)
	}
	sim.moved[of] = append(sim.moved[of], n)
}
