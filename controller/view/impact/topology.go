package impact

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// count returns the number of the templates' pods in each domain, considering only the nodes in
// counts.
func (sim *simulation) count(by *topology, templates []*template, counts nodeSet) map[int32]int {
	domains := map[int32]int{}
	add := func(n int32) {
		if domain := by.domain[n]; domain >= 0 && counts.has(n) {
			domains[domain]++
		}
	}
	for _, of := range templates {
		for _, p := range of.pods {
			at := sim.s.pods[p].node
			if !sim.displaced[p] && (!sim.lost.has(at) || !sim.s.pods[p].immovable.evictable()) {
				add(at)
			}
		}
		for _, n := range sim.moved[of] {
			add(n)
		}
	}
	return domains
}

// antiAffinityCheck excludes the domains that hold a pod of the given templates.
func (sim *simulation) antiAffinityCheck(one *term, from []*template) check {
	taken := sim.count(one.topology, from, sim.s.present)
	return check{PodAntiAffinity, func(n int32) bool { return taken[one.domain[n]] == 0 }}
}

// affinityCheck requires a domain with a pod that matches all affinity terms. If no such pod
// exists, a pod that matches its own terms may run anywhere.
func (sim *simulation) affinityCheck(of *template) func(int32) bool {
	terms := of.rules.affinity
	var all []*template
	for _, other := range sim.s.matchedTemplates(terms[0]) {
		if sim.matchesAll(terms, other) {
			all = append(all, other)
		}
	}
	counts := make([]map[int32]int, len(terms))
	first := sim.matchesAll(terms, of)
	for i, one := range terms {
		counts[i] = sim.count(one.topology, all, sim.s.present)
		first = first && len(counts[i]) == 0
	}
	return func(n int32) bool {
		for i, one := range terms {
			if one.domain[n] < 0 || !first && counts[i][one.domain[n]] == 0 {
				return false
			}
		}
		return true
	}
}

func (sim *simulation) matchesAll(terms []*term, of *template) bool {
	return !slices.ContainsFunc(terms, func(one *term) bool { return !sim.s.matches(one, of) })
}

// spreadCheck enforces maxSkew. A lost node still counts as an empty domain unless the constraint
// honours taints.
func (sim *simulation) spreadCheck(of *template) func(int32) bool {
	rules := of.rules.spread
	counts := make([]map[int32]int, len(rules))
	fewest := make([]int, len(rules))
	for i, rule := range rules {
		counted := sim.s.scope(of, rule)
		domains := counted.domains
		if !rule.ignoreTaints {
			domains -= sim.emptiedDomains(counted, rule.topology)
		}
		if !rule.selector.Empty() { // an empty selector counts no pods
			counts[i] = sim.count(rule.topology, sim.s.matchedTemplates(rule.term), counted.nodes)
		}
		if len(counts[i]) < domains || domains < rule.minDomains {
			continue // some domain is empty, so the minimum is 0
		}
		fewest[i] = math.MaxInt
		for _, pods := range counts[i] {
			fewest[i] = min(fewest[i], pods)
		}
	}
	return func(n int32) bool {
		for i, rule := range rules {
			pods := counts[i][rule.domain[n]]
			if rule.self {
				pods++
			}
			if rule.domain[n] < 0 || pods-fewest[i] > rule.maxSkew {
				return false
			}
		}
		return true
	}
}

// scope holds the nodes that count for a spread constraint.
type scope struct {
	nodes nodeSet
	// sizes counts those nodes by domain, and domains is the number of domains.
	sizes   map[int32]int
	domains int
}

// scopeKey identifies a scope. keys lists the topology keys of all the pod's constraints, because a
// node that lacks any of them does not count.
type scopeKey struct {
	by                  *topology
	selected, tolerated *nodeFilter
	keys                string
}

func (s *Snapshot) scope(of *template, rule spread) *scope {
	key := scopeKey{by: rule.topology}
	for _, other := range of.spec.TopologySpreadConstraints {
		if other.WhenUnsatisfiable == corev1.DoNotSchedule {
			key.keys += other.TopologyKey + " "
		}
	}
	if rule.honorAffinity {
		key.selected = of.selected
	}
	if !rule.ignoreTaints {
		key.tolerated = of.tolerated
	}
	if found := s.scopes[key]; found != nil {
		return found
	}
	found := &scope{nodes: slices.Clone(s.present), sizes: map[int32]int{}}
	for _, c := range []*nodeFilter{key.selected, key.tolerated} {
		if c != nil {
			found.nodes.and(s.matching(c))
		}
	}
	for _, other := range of.rules.spread {
		for n, domain := range other.domain {
			if domain < 0 {
				found.nodes.drop(int32(n))
			}
		}
	}
	found.nodes.each(0, func(n int32) bool {
		found.sizes[rule.domain[n]]++
		return true
	})
	found.domains = len(found.sizes)
	s.scopes[key] = found
	return found
}

// emptiedDomains returns how many of a scope's domains lose all their nodes.
func (sim *simulation) emptiedDomains(of *scope, by *topology) (domains int) {
	lost := map[int32]int{}
	sim.lost.each(0, func(n int32) bool {
		if of.nodes.has(n) {
			lost[by.domain[n]]++
			if lost[by.domain[n]] == of.sizes[by.domain[n]] {
				domains++
			}
		}
		return true
	})
	return domains
}
