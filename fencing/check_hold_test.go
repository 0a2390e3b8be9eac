package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// fenced returns a case whose machine was powered off by second 111. Its Off readings, from second 116 to 131, satisfy
// only the short proof window.
func fenced(t *testing.T) (fencing.Policy, fencing.Case, fencing.Observation) {
	t.Helper()
	p := policy()
	p.Mode = fencing.Fence
	c := feed(p, fencing.Case{}, reading(15, fencing.On))
	c = decide(p, c, 50, nil).Case
	c = feed(p, c, reading(110, fencing.On))
	c = decide(p, c, 111, func(o *fencing.Observation) {
		o.PowerOff = &fencing.PowerOffResult{Provider: "bmc", Attempt: 1, StartedAt: at(110.3), EndedAt: at(111)}
	}).Case
	c = feed(p, c, offReadings(116, 131)...)
	wantState(t, c, fencing.Tainting)
	return p, c, unresponsive(131.2)
}

// TestCheckHoldAfterPowerOff checks that Check determines independently of Decide whether the short proof window
// applies (S1, S5).
func TestCheckHoldAfterPowerOff(t *testing.T) {
	p, c, o := fenced(t)
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	edit := func(name string, e func(*fencing.Case)) violation {
		return violation{name, "S1", "span", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { e(c) }}
	}
	for _, v := range []violation{
		edit("no power-off", func(c *fencing.Case) { c.PowerOff.Attempts = 0 }),
		edit("under way", func(c *fencing.Case) { c.PowerOff.EndedAt = time.Time{} }),
		edit("refused", func(c *fencing.Case) { c.PowerOff.Failure.Kind = fencing.Forbidden }),
		edit("ended after the first Off reading began", func(c *fencing.Case) { c.PowerOff.EndedAt = at(116) }),
		edit("another Off before", func(c *fencing.Case) { c.Histories[0].FirstOffAt = at(112) }),
		edit("no first Off", func(c *fencing.Case) { c.Histories[0].FirstOffAt = time.Time{} }),
		edit("another Off before, among the readings", func(c *fencing.Case) {
			c.Histories[0].Readings = append([]*fencing.Evidence{{Reading: reading(112, fencing.Off)}}, c.Histories[0].Readings...)
		}),
		{"too long after", "S1", "span", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.PowerOffRetry = 5 * time.Second }},
		{"too short even for the short window", "S1", "span", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) {
			p.HoldAfterPowerOff = 15 * time.Second
		}},
	} {
		v.try(t, p, c, o, fencing.ActionTaint)
	}
}

// TestCheckBounds checks that a value exactly at a configured limit satisfies that limit.
func TestCheckBounds(t *testing.T) {
	for _, b := range []struct {
		name  string
		exact func(*fencing.Policy, *fencing.Case, *fencing.Observation)
	}{
		{"exactly enough readings", func(p *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			p.Readings = len(c.Histories[0].Readings)
		}},
		{"exactly the proof window", func(p *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			p.Hold = c.Histories[0].Readings[len(c.Histories[0].Readings)-1].AskedAt.Sub(c.Histories[0].Readings[0].AnsweredAt)
		}},
		{"a reading requested just now", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.Now = c.Histories[0].Readings[len(c.Histories[0].Readings)-1].AskedAt
		}},
		{"exactly the limit of Ready nodes without heartbeats", func(p *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Cluster.NotReady = p.Budget.Limit(o.Cluster.Nodes) // These do not count towards it.
			o.Cluster.Unnoticed = p.Budget.Limit(o.Cluster.Nodes)
		}},
		{"gaps just as long as freshness", func(p *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			p.Freshness = c.Histories[0].Readings[1].AskedAt.Sub(c.Histories[0].Readings[0].AnsweredAt)
			o.Now = c.Histories[0].Readings[len(c.Histories[0].Readings)-1].AnsweredAt
		}},
	} {
		t.Run(b.name, func(t *testing.T) {
			p, c, o := tainting(t)
			b.exact(&p, &c, &o)
			if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
				t.Errorf("got the violations %v, want none", got)
			}
		})
	}
	p, c, o := fenced(t)
	p.PowerOffRetry = c.Histories[0].Readings[len(c.Histories[0].Readings)-4].AnsweredAt.Sub(c.PowerOff.EndedAt)
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Errorf("the first Off at the end of PowerOffRetry: got the violations %v, want none", got)
	}
	t.Run("exactly the limit of NotReady nodes", func(t *testing.T) {
		// This limit blocks power-offs, but not taints (S6). Both budgets allow 4 of the 10 nodes.
		for _, budget := range []struct {
			limit   int
			percent bool
		}{{4, false}, {40, true}} {
			p, c, o := poweringOff(t)
			p.Budget.MaxUnhealthy, p.Budget.MaxUnhealthyPercent = budget.limit, budget.percent
			o.Cluster.NotReady = 4
			if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 0 {
				t.Errorf("%+v: got the violations %v, want none", budget, got)
			}
			o.Cluster.NotReady++
			if got := fencing.Check(p, c, o, fencing.ActionPowerOff); len(got) != 1 || got[0].Rule != "S6" {
				t.Errorf("%+v, one node more: got the violations %v, want one of S6", budget, got)
			}
		}
	})
}
