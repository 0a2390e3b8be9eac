package fencing_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// violation is one change to inputs that pass Check, with the rule and the text of the refusal that it must cause.
type violation struct {
	name    string
	rule    string
	message string
	change  func(*fencing.Policy, *fencing.Case, *fencing.Observation)
}

// try calls find in a subtest.
func (v violation) try(t *testing.T, p fencing.Policy, c fencing.Case, o fencing.Observation, a fencing.ActionKind) {
	t.Helper()
	t.Run(v.name, func(t *testing.T) { v.find(t, p, c, o, a) })
}

// find applies the change, and fails unless Check reports the violation. An empty rule matches any rule.
func (v violation) find(t *testing.T, p fencing.Policy, c fencing.Case, o fencing.Observation, a fencing.ActionKind) {
	t.Helper()
	c, o.Sources = c.Clone(), slices.Clone(o.Sources)
	v.change(&p, &c, &o)
	got := fencing.Check(p, c, o, a)
	for _, g := range got {
		if (g.Rule == v.rule || v.rule == "") && strings.Contains(g.Error(), v.message) {
			return
		}
	}
	t.Errorf("%s: want a violation of %s with %q, got %v", a, v.rule, v.message, got)
}

// commonViolations lists the violations that forbid every irrevocable action.
var commonViolations = []violation{
	{"no Node", "S4", "does not exist", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Exists = false }},
	{"another Node", "S4", "UID", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.UID = "uid-2" }},
	{"a case without UID", "S4", "UID", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) { c.NodeUID, o.Node.UID = "", "" }},
}

func TestCheckTaint(t *testing.T) {
	p, c, o := tainting(t)
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Fatalf("got the violations %v for the unchanged case, want none", got)
	}
	last := len(c.Histories[0].Readings) - 1
	vs := append(slices.Clone(commonViolations),
		violation{"mode Observe", "S5", "Observe", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Observe }},
		violation{"an invalid mode", "S5", "Mode(9)", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = 9 }},
		violation{"state Suspected", "S9", "Suspected", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.State = fencing.Suspected }},
		violation{"state Distrusted", "S9", "Distrusted", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.State = fencing.Distrusted }},
		violation{"no intent", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Taint.IntendedAt = time.Time{} }},
		violation{"Ready", "S4", "True", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyTrue }},
		violation{"no Ready condition", "S4", "missing", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyMissing }},
		violation{"paused", "S5", "by me", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Paused = "by me" }},
		violation{"no Lease", "S4", "does not exist", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.Exists = false }},
		violation{"a Lease that was never renewed", "S4", "never renewed", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			o.Lease.RenewedAt, c.Histories[0].Streak.LeaseRenewedAt = time.Time{}, time.Time{}
		}},
		violation{"the Lease renewed", "S4", "was renewed", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.RenewedAt = at(50) }},
		violation{"tainted already", "S10", "already", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Taint.Present = true }},
		violation{"another boot", "S11", "boot-2", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.BootID = "boot-2" }},
		violation{"too many nodes are Ready without heartbeats", "S6", "5 of 10", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.Unnoticed = 5 }},
		violation{"an unknown cluster", "S6", "of 0", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster = fencing.ClusterFacts{} }},
		violation{"a provider that was contradicted while the node was healthy", "S6", "when it was running", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].ContradictedSince = at(10)
		}},
		violation{"no reading", "S1", "does not show the correct machine as off", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Histories[0].Readings = nil }},
		violation{"no streak", "S1", "does not show the correct machine as off", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Streak = fencing.Streak{}
		}},
		violation{"too few readings", "S1", "8 of the required 9 consecutive", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Readings = 9 }},
		violation{"too short a span", "S1", "span", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Hold = 35 * time.Second }},
		violation{"readings older than the streak", "S1", "span", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Streak.First = c.Histories[0].Readings[3].AnsweredAt
		}},
		violation{"most of the window by the previous leader's clock", "S1", "span", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Histories[0].Streak.CountedFrom = c.Histories[0].Readings[3].AnsweredAt
		}},
		violation{"the whole window by the previous leader's clock", "S1", "span", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			*c = c.TakenOver()
		}},
		violation{"stale", "S1", "old", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Now = at(60.1) }},
		violation{"from the future", "S1", "dated in the future", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Now = at(49.9) }},
		violation{"an unexpected identity", "S1", "does not show the correct machine as off", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Expected.UUID = otherUUID
		}},
		violation{"the UUID is now shared", "S1", "does not show the correct machine as off", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Expected.SharedUUID = true
		}},
	)
	edit := func(name string, i int, message string, e func(*fencing.Evidence)) {
		vs = append(vs, violation{name, "S1", message, func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { e(c.Histories[0].Readings[i]) }})
	}
	for _, power := range []fencing.PowerState{fencing.Unknown, fencing.On, fencing.PoweringOn, fencing.PoweringOff, fencing.Suspended} {
		edit(power.String()+" in between", 4, "span", func(e *fencing.Evidence) { e.Power = power })
		edit(power.String()+" as the last reading", last, "does not show the correct machine as off", func(e *fencing.Evidence) { e.Power = power })
	}
	edit("a failure in between", 4, "span", func(e *fencing.Evidence) { e.Failure.Kind = fencing.TimedOut })
	edit("a conflict in between", 4, "span", func(e *fencing.Evidence) { e.Hints.Conflict = "the chassis is On" })
	edit("another machine in between", 4, "span", func(e *fencing.Evidence) { e.Identity.UUID = otherUUID })
	edit("no identity in between", 4, "span", func(e *fencing.Evidence) { e.Identity = fencing.Identity{} })
	edit("another provider in between", 4, "span", func(e *fencing.Evidence) { e.Provider = "pdu" })
	edit("another address in between", 4, "span", func(e *fencing.Evidence) { e.Address = "https://bmc-2" })
	edit("a reset in between", 4, "span", func(e *fencing.Evidence) { e.Hints.LastReset = at(30) })
	edit("a gap", 4, "span", func(e *fencing.Evidence) { e.AskedAt, e.AnsweredAt = at(24.9), at(24.9) })
	edit("readings out of order", 4, "span", func(e *fencing.Evidence) { e.AskedAt, e.AnsweredAt = at(20), at(36) })
	edit("a response dated before its request", 0, "span", func(e *fencing.Evidence) { e.AnsweredAt = time.Time{} })
	for _, v := range vs {
		v.try(t, p, c, o, fencing.ActionTaint)
	}
}

func TestCheckTaintPasses(t *testing.T) {
	for _, ch := range []violation{
		{name: "mode Fence", change: func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Fence }},
		{name: "Ready False", change: func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyFalse }},
		{name: "the UUID in another byte order", change: func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources[0].Expected.UUID = "44454C4C-3500-1034-8050-C6C04F314733"
		}},
		{name: "unproved but allowed", change: func(p *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			p.AllowUnproved, o.Sources[0].Expected = true, fencing.Expectation{}
		}},
		{name: "just fresh", change: func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Now = at(60) }},
	} {
		t.Run(ch.name, func(t *testing.T) {
			p, c, o := tainting(t)
			ch.change(&p, &c, &o)
			if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
				t.Errorf("got the violations %v, want none", got)
			}
		})
	}
}

// TestCheckLongProof checks that a proof with more readings than a case keeps is verified from its first reading and
// the newest ones. It fails without the first.
func TestCheckLongProof(t *testing.T) {
	p := policy()
	p.Hold = 4 * time.Minute
	c := feed(p, fencing.Case{}, offReadings(15, 260)...)
	wantState(t, c, fencing.Tainting)
	if len(c.Histories[0].Readings) != fencing.MaxReadings || !c.Histories[0].Readings[0].AskedAt.Equal(at(15)) {
		t.Fatalf("got %d readings from %s, want a full history from second 15", len(c.Histories[0].Readings), c.Histories[0].Readings[0].AskedAt)
	}
	o := unresponsive(260.2)
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Errorf("got the violations %v, want none", got)
	}
	violation{"a gap later on", "S1", "span", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
		c.Histories[0].Readings[5].AskedAt, c.Histories[0].Readings[5].AnsweredAt = at(179), at(179)
	}}.try(t, p, c, o, fencing.ActionTaint)
	violation{"one reading fewer", "S1", "span", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
		c.Histories[0].Readings = append(c.Histories[0].Readings[:1], c.Histories[0].Readings[2:]...)
	}}.try(t, p, c, o, fencing.ActionTaint)
	violation{"without the first", "S1", "span", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
		c.Histories[0].Readings = c.Histories[0].Readings[1:]
	}}.
		try(t, p, c, o, fencing.ActionTaint)
}

// TestCheckLongProofOfTwoLeaders checks that a proof that spans a change of leader keeps both its first reading and
// the one from which the new leader counts.
func TestCheckLongProofOfTwoLeaders(t *testing.T) {
	p := policy()
	p.Hold = 4 * time.Minute
	c := feed(p, fencing.Case{}, offReadings(15, 50)...).TakenOver()
	if c = feed(p, c, offReadings(55, 290)...); c.State != fencing.Suspected {
		t.Fatalf("got %s before the proof window has passed by the new leader's clock, want Suspected", c.State)
	}
	c = feed(p, c, offReadings(295, 300)...)
	wantState(t, c, fencing.Tainting)
	if r := c.Histories[0].Readings; len(r) != fencing.MaxReadings || !r[0].AskedAt.Equal(at(15)) || !r[1].AskedAt.Equal(at(55)) {
		t.Errorf("got %d readings that start with %s and %s, want a full history that starts with seconds 15 and 55", len(r), r[0].AskedAt, r[1].AskedAt)
	}
	if got := fencing.Check(p, c, unresponsive(300.2), fencing.ActionTaint); len(got) != 0 {
		t.Errorf("got the violations %v, want none", got)
	}
}

func TestCheckKnowsItsActions(t *testing.T) {
	p, c, o := tainting(t)
	for _, a := range []fencing.ActionKind{fencing.ActionRead, fencing.ActionAlert, fencing.ActionAskNeighbours} {
		if got := fencing.Check(p, c, o, a); len(got) != 0 {
			t.Errorf("%s: got the violations %v, want none", a, got)
		}
	}
	for _, a := range []fencing.ActionKind{0, fencing.ActionAskNeighbours + 1, 255} {
		if got := fencing.Check(p, c, o, a); len(got) == 0 {
			t.Errorf("Check allows the unknown action %d", a)
		}
	}
}
