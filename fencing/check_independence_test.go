package fencing_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// The case has Decide's conclusion that the proof is complete. Check must find the doubt in the readings or the observation.
func TestCheckDerivesTheDoubtsAboutAPath(t *testing.T) {
	failure := &fencing.Evidence{Reading: fencing.Reading{AskedAt: at(1), AnsweredAt: at(2), Failure: fencing.Failure{Kind: fencing.Unreachable}}}
	for _, v := range []violation{
		{"trouble before the case", "S1", "may have restarted", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Sources[0].TroubleAt = at(-600) }},
		{"a contradiction before the case", "S6", "when it was running", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].ContradictedSince = at(-600)
		}},
		{"an earlier failure", "S1", "may have restarted", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Readings = slices.Insert(c.Histories[0].Readings, 0, failure, &fencing.Evidence{Reading: reading(13, fencing.Unknown)})
		}},
		{"an earlier failure of another path", "S1", "may have restarted", func(p *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			p.Combine, o.Sources[0].Host = fencing.CombineAny, "bmc-1"
			o.Sources = append(o.Sources, fencing.Source{Provider: "ipmi", Host: "bmc-1"})
			c.Histories = append(c.Histories, fencing.PathHistory{Provider: "ipmi", Readings: []*fencing.Evidence{failure, {Reading: reading(50, fencing.Off)}}})
		}},
	} {
		p, c, o := tainting(t)
		v.try(t, p, c, o, fencing.ActionTaint)
		v.change(&p, &c, &o)
		w := &c.Histories[0]
		first := slices.IndexFunc(w.Readings, func(e *fencing.Evidence) bool { return e.SaysOff() })
		w.Readings = slices.Insert(w.Readings, first, &fencing.Evidence{Reading: reading(14, fencing.On)})
		if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) > 0 {
			t.Errorf("%s: got the violations %v after an On, want none", v.name, got)
		}
	}
	p, c, o := tainting(t)
	violation{"a short uptime", "S1", "may have restarted", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
		c.Histories[0].Readings[0].Hints.Uptime = time.Minute
	}}.try(t, p, c, o, fencing.ActionTaint)
}

func TestCheckDerivesTheBudget(t *testing.T) {
	p, c, o := poweringOff(t)
	o.Cluster.Domain = fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 1}}
	for _, v := range []violation{
		{"another power-off", "S6", "in progress in the cluster", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.InAction = 1 }},
		{"another in the domain", "S6", "in progress in failure domain a", func(p *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			p.Budget.MaxConcurrent, p.Budget.PerDomain.MaxConcurrent = 2, 1
			o.Cluster.InAction, o.Cluster.Domain.InAction = 1, 1
		}},
		{"tainted nodes", "S6", "5 of 10", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.Fenced = 4 }},
		{"tainted nodes in the domain", "S6", "3 of 4", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.Domain.Fenced = 2 }},
	} {
		v.try(t, p, c, o, fencing.ActionPowerOff)
	}
}
