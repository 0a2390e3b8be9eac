package impact

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
)

// topology partitions the nodes by the value of a label.
type topology struct {
	// domain has each node's domain, or -1 if the node lacks the label.
	domain []int32
}

func (s *Snapshot) topology(key string) *topology {
	if t := s.topologies[key]; t != nil {
		return t
	}
	t := &topology{domain: make([]int32, len(s.nodes))}
	domains := map[string]int32{}
	for i := range s.nodes {
		t.domain[i] = -1
		if s.nodes[i].object == nil {
			continue
		}
		if value, ok := s.nodes[i].object.Labels[key]; ok {
			domain, known := domains[value]
			if !known {
				domain = int32(len(domains))
				domains[value] = domain
			}
			t.domain[i] = domain
		}
	}
	s.topologies[key] = t
	return t
}

// term selects the pods in a topology domain, for an affinity or a spread constraint.
type term struct {
	*topology
	selector labels.Selector
	// A pod's namespace must be in namespaces or match namespaceSelector.
	namespaces        []string
	namespaceSelector labels.Selector
	// matched caches the templates that the term selects. owners are the templates that have it as
	// anti-affinity.
	matched, owners []*template
	resolved        bool
}

func (s *Snapshot) newTerm(namespace string, t *corev1.PodAffinityTerm) *term {
	made := &term{topology: s.topology(t.TopologyKey), namespaces: t.Namespaces, selector: selectorOf(t.LabelSelector)}
	if t.NamespaceSelector != nil {
		made.namespaceSelector = selectorOf(t.NamespaceSelector)
	} else if len(t.Namespaces) == 0 {
		made.namespaces = []string{namespace}
	}
	return made
}

// selectorOf converts a label selector. A nil or invalid selector matches nothing.
func selectorOf(l *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(l)
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

func (s *Snapshot) matches(t *term, of *template) bool {
	inside := slices.Contains(t.namespaces, of.namespace) || t.namespaceSelector != nil && t.namespaceSelector.Matches(s.namespaces[of.namespace])
	return inside && t.selector.Matches(of.labels)
}

// spread is a required topology spread constraint.
type spread struct {
	*term
	maxSkew, minDomains               int
	self, honorAffinity, ignoreTaints bool
}

// podRules holds a template's own terms and, in repelling, the anti-affinity terms that select it.
type podRules struct {
	affinity, antiAffinity, repelling []*term
	spread                            []spread
}

// termIndex indexes templates and anti-affinity terms by label.
type termIndex struct {
	terms        map[string]*term
	templates    map[label][]*template
	all          []*template
	antiAffinity map[label][]*term // by a label that the term requires
	unindexed    []*term
}

type label struct{ key, value string }

// build indexes the terms of all templates.
func (idx *termIndex) build(s *Snapshot) {
	*idx = termIndex{terms: map[string]*term{}, templates: map[label][]*template{}, antiAffinity: map[label][]*term{}}
	keys := map[string]bool{}
	for _, t := range s.templates {
		idx.all = append(idx.all, t)
		t.rules = idx.read(s, t)
		for _, terms := range [][]*term{t.rules.affinity, t.rules.antiAffinity} {
			for _, one := range terms {
				idx.markKey(one, keys)
			}
		}
		for _, one := range t.rules.spread {
			idx.markKey(one.term, keys)
		}
		for _, one := range t.rules.antiAffinity {
			if len(one.owners) == 0 {
				idx.addAntiAffinity(one)
			}
			one.owners = append(one.owners, t)
		}
	}
	for _, t := range idx.all {
		for key, value := range t.labels {
			if keys[key] {
				idx.templates[label{key, value}] = append(idx.templates[label{key, value}], t)
			}
		}
	}
}

func (idx *termIndex) read(s *Snapshot, t *template) *podRules {
	found := &podRules{}
	if a := t.spec.Affinity; a != nil && a.PodAffinity != nil {
		found.affinity = idx.termsOf(s, t, a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
	}
	if a := t.spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		found.antiAffinity = idx.termsOf(s, t, a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
	}
	for i := range t.spec.TopologySpreadConstraints {
		if c := &t.spec.TopologySpreadConstraints[i]; c.WhenUnsatisfiable == corev1.DoNotSchedule {
			found.spread = append(found.spread, idx.spreadOf(s, t, c))
		}
	}
	return found
}

func (idx *termIndex) termsOf(s *Snapshot, t *template, all []corev1.PodAffinityTerm) []*term {
	terms := make([]*term, 0, len(all))
	for i := range all {
		terms = append(terms, idx.term(s, t, &all[i]))
	}
	return terms
}

// term returns the shared term for a rule.
func (idx *termIndex) term(s *Snapshot, t *template, of *corev1.PodAffinityTerm) *term {
	key := t.namespace + "\x00" + fingerprint(of)
	if idx.terms[key] == nil {
		idx.terms[key] = s.newTerm(t.namespace, of)
	}
	return idx.terms[key]
}

func (idx *termIndex) spreadOf(s *Snapshot, t *template, c *corev1.TopologySpreadConstraint) spread {
	about := c.LabelSelector.DeepCopy()
	for _, key := range c.MatchLabelKeys {
		if value, ok := t.labels[key]; ok && about != nil {
			about.MatchExpressions = append(about.MatchExpressions, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: []string{value}})
		}
	}
	one := spread{
		term:    idx.term(s, t, &corev1.PodAffinityTerm{LabelSelector: about, TopologyKey: c.TopologyKey}),
		maxSkew: int(c.MaxSkew), minDomains: 1,
		honorAffinity: c.NodeAffinityPolicy == nil || *c.NodeAffinityPolicy == corev1.NodeInclusionPolicyHonor,
		ignoreTaints:  c.NodeTaintsPolicy == nil || *c.NodeTaintsPolicy == corev1.NodeInclusionPolicyIgnore,
	}
	if c.MinDomains != nil {
		one.minDomains = int(*c.MinDomains)
	}
	one.self = one.selector.Matches(t.labels)
	return one
}

// indexKey returns a label of which the selector requires one of values, or "" if there is none.
func indexKey(s labels.Selector) (key string, values []string) {
	requirements, _ := s.Requirements()
	for _, r := range requirements {
		switch r.Operator() {
		case selection.In, selection.Equals, selection.DoubleEquals:
			return r.Key(), r.ValuesUnsorted()
		}
	}
	return "", nil
}

func (*termIndex) markKey(t *term, keys map[string]bool) {
	if key, _ := indexKey(t.selector); key != "" {
		keys[key] = true
	}
}

// addAntiAffinity indexes an anti-affinity term by the labels that it selects.
func (idx *termIndex) addAntiAffinity(t *term) {
	key, values := indexKey(t.selector)
	if key == "" {
		idx.unindexed = append(idx.unindexed, t)
	}
	for _, value := range values {
		idx.antiAffinity[label{key, value}] = append(idx.antiAffinity[label{key, value}], t)
	}
}

// matchedTemplates returns the templates that a term selects.
func (s *Snapshot) matchedTemplates(t *term) []*template {
	if t.resolved {
		return t.matched
	}
	t.resolved = true
	candidates := s.terms.all
	if key, values := indexKey(t.selector); key != "" {
		candidates = nil
		for _, value := range values {
			candidates = append(candidates, s.terms.templates[label{key, value}]...)
		}
	}
	for _, of := range candidates {
		if s.matches(t, of) {
			t.matched = append(t.matched, of)
		}
	}
	return t.matched
}

// repellingTerms returns the anti-affinity terms that select a template.
func (s *Snapshot) repellingTerms(of *template) []*term {
	if of.rules.repelling != nil {
		return of.rules.repelling
	}
	found := []*term{}
	candidates := slices.Clone(s.terms.unindexed)
	for key, value := range of.labels {
		candidates = append(candidates, s.terms.antiAffinity[label{key, value}]...)
	}
	for _, t := range candidates {
		if s.matches(t, of) {
			found = append(found, t)
		}
	}
	of.rules.repelling = found
	return found
}
