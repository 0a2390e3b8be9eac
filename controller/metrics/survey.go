package metrics

import (
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nodefence/nodefence/fencing"
)

const (
	// maxDomains bounds how many failure domains have series of their own: somebody may
	// have named a label that each node has another value of.
	maxDomains = 250
	// otherDomains stands for all beyond that. No label's value has parentheses.
	otherDomains = "(others)"
)

// surveyMetrics count the machines of healthy nodes by what the last reading of each
// says: that it could be fenced, why not, or why not for long.
type surveyMetrics struct {
	mu                            sync.Mutex
	last                          map[string]surveyedMachine
	fenceable, unfenceable, warns *prometheus.Desc
}

// surveyedMachine is what the last reading said of one node's machine.
type surveyedMachine struct {
	group, domain string
	readiness     fencing.Readiness
}

func newSurveyMetrics() *surveyMetrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("nodefence_"+name, help, append([]string{"group", "domain"}, labels...), nil)
	}
	return &surveyMetrics{
		last:        map[string]surveyedMachine{},
		fenceable:   desc("fenceable_machines", "Healthy nodes that nodefence could fence if they failed now, by group and failure domain."),
		unfenceable: desc("unfenceable_machines", "Healthy nodes that nodefence could not fence if they failed now, by group, failure domain and reason.", "reason"),
		warns:       desc("machine_warnings", "Healthy nodes that nodefence can fence now but soon will not be able to, by group, failure domain and reason.", "reason"),
	}
}

// Set takes in what the last reading of a node's machine said.
func (m *surveyMetrics) Set(node, group, domain string, readiness fencing.Readiness) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last[node] = surveyedMachine{group, domain, readiness}
}

// Forget drops a node that is not surveyed any more.
func (m *surveyMetrics) Forget(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.last, node)
}

// Reset forgets everything, with the leader's term.
func (m *surveyMetrics) Reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.last)
}

// Describe gives what there may be.
func (m *surveyMetrics) Describe(descs chan<- *prometheus.Desc) {
	descs <- m.fenceable
	descs <- m.unfenceable
	descs <- m.warns
}

// Collect counts the machines.
func (m *surveyMetrics) Collect(metrics chan<- prometheus.Metric) {
	type place struct{ group, domain string }
	type finding struct {
		place
		reason string
	}
	fenceable := map[place]float64{}
	unfenceable := map[finding]float64{}
	warns := map[finding]float64{}
	m.mu.Lock()
	domains := m.ownDomains()
	for _, s := range m.last {
		at := place{s.group, otherDomains}
		if domains[s.domain] {
			at.domain = s.domain
		}
		f := finding{at, string(s.readiness.Reason)}
		if s.readiness.Ready() {
			fenceable[at]++
		} else {
			fenceable[at] += 0 // a domain without any is 0, and not absent
			unfenceable[f]++
		}
		if s.readiness.Warning {
			warns[f]++
		}
	}
	m.mu.Unlock()
	for at, n := range fenceable {
		metrics <- prometheus.MustNewConstMetric(m.fenceable, prometheus.GaugeValue, n, at.group, at.domain)
	}
	for desc, found := range map[*prometheus.Desc]map[finding]float64{m.unfenceable: unfenceable, m.warns: warns} {
		for f, n := range found {
			metrics <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, n, f.group, f.domain, f.reason)
		}
	}
}

// ownDomains gives the failure domains that have series of their own.
func (m *surveyMetrics) ownDomains() map[string]bool {
	all := map[string]bool{}
	for _, s := range m.last {
		all[s.domain] = true
	}
	if len(all) > maxDomains {
		for _, beyond := range slices.Sorted(maps.Keys(all))[maxDomains:] {
			delete(all, beyond)
		}
	}
	return all
}
