package impact

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// count gives how many pods of some templates are in each part of a topology, on the nodes that count.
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

// apart keeps a pod from where pods of some templates are.
func (sim *simulation) antiAffinityCheck(one *term, from []*template) check {
	taken := sim.count(one.topology, from, sim.s.present)
	return check{PodAntiAffinity, func(n int32) bool { return taken[one.domain[n]] == 0 }}
}

// near keeps a pod where pods are that all its rules of affinity mean. The first of such pods may run anywhere, if they
// mean itself.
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

// evenly keeps a pod from where there would be too many beside the emptiest part. A lost node goes on to count as one,
// unless the rule looks at taints.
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
		if !rule.selector.Empty() { // such a one counts nothing
			counts[i] = sim.count(rule.topology, sim.s.matchedTemplates(rule.term), counted.nodes)
		}
		if len(counts[i]) < domains || domains < rule.minDomains {
			continue // one has none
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

// scope are the nodes that count for a spread constraint.
type scope struct {
	nodes nodeSet
	// sizes is how many of them are in each part, and parts how many parts have any.
	sizes   map[int32]int
	domains int
}

// scopeKey is what a scope follows from. The keys are those of all constraints of the pod: a node without one of them does
// not count.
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

// emptied is how many parts of a scope have no node left that counts.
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
