package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestEachConditionOfTheChangeToNoExecuteIsNecessary(t *testing.T) {
	p, c, later := tainted(t)
	rebooted := func(m *moment) {
		m.Node.BootID = "boot-2"
		m.Node.Ready = fencing.ReadyTrue
		m.Lease = leaseAfterRenewal(m.Lease, at(69))
	}
	for name, k := range map[string]struct {
		decided, permitted bool
		change             func(*moment)
	}{
		"the time is up":               {true, true, func(*moment) {}},
		"a reboot":                     {true, true, rebooted},
		"a cordon":                     {true, true, func(m *moment) { m.Node.Cordoned, m.policy.HoldCordoned = true, true }},
		"a Lease first seen now":       {true, true, func(m *moment) { m.Lease.SeenAt = at(70) }},
		"a refusal":                    {true, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(70), Refused: true} }},
		"pods gone for a second":       {true, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(69), DoneAt: at(69)} }},
		"pods just gone":               {false, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(69), DoneAt: at(69.1)} }},
		"a refusal of some pods":       {false, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(69), DoneAt: at(69.1), Refused: true} }},
		"remaining pods":               {false, true, func(m *moment) { m.Deferral.Since = at(66) }},
		"a configured NoSchedule":      {change: func(m *moment) { m.Node.Taint.Deferred, m.Node.Taint.Effect = false, fencing.NoSchedule }},
		"another case's taint":         {change: func(m *moment) { m.Node.Taint.Case = "another" }},
		"Ready without a reboot":       {change: func(m *moment) { m.Node.Ready = fencing.ReadyTrue }},
		"a heartbeat":                  {change: func(m *moment) { m.Lease = leaseAfterRenewal(m.Lease, at(69)) }},
		"a new boot with a late Lease": {change: func(m *moment) { rebooted(m); m.Lease.SeenAt = at(53) }},
		"a new boot with an old Lease": {change: func(m *moment) { rebooted(m); m.Lease = leaseAfter(renewal{written: 53, seen: 69}) }},
		"an unresponsive new boot":     {change: func(m *moment) { rebooted(m); m.Node.Ready = fencing.ReadyUnknown }},
		"pending, but not permitted":   {true, true, func(m *moment) { m.Deferral.Pending = true }},
		"a late deletion":              {false, true, func(m *moment) { m.Deferral.DeletedAt = at(69.5) }},
		"a pause":                      {change: func(m *moment) { m.Node.Paused = "maintenance" }},
		"a pause after a reboot":       {change: func(m *moment) { rebooted(m); m.Node.Paused = "maintenance" }},
		"mode Observe":                 {change: func(m *moment) { m.policy.Mode = fencing.Observe }},
		"the leader's node":            {change: func(m *moment) { m.Node.HostsController = true }},
		"another machine": {change: func(m *moment) {
			m.Sources[0].Reading = new(reading(69, fencing.Off))
			m.Sources[0].Reading.Identity.UUID = otherUUID
		}},
	} {
		m := &moment{Observation: later(70), policy: p}
		m.Node.Taint.Deferred = true
		m.Deferral.Since = at(65)
		k.change(m)
		checkDecidedAndPermitted(t, name, m, c, fencing.ActionCompleteTaint, k.decided, k.permitted)
	}
}

func TestEachConditionOfADeletionBeforeTheTaintIsNecessary(t *testing.T) {
	p, c, _ := tainting(t)
	p.Fast = true
	usual := func() *moment {
		m := &moment{Observation: unresponsive(50.2), policy: p}
		m.Workloads.Stateful, m.Workloads.StatefulTerminating = 1, true
		m.OwnerLookup = &fencing.OwnerLookup{}
		return m
	}
	checkDecidedAndPermitted(t, "the intent is not stored", usual(), c, fencing.ActionForceDelete, true, false)
	m := usual()
	m.OwnerLookup = nil
	checkDecidedAndPermitted(t, "the owners are unknown", m, c, fencing.ActionForceDelete, false, false)
	c = fencing.Decide(p, c, usual().Observation).Case
	for name, k := range map[string]struct {
		decided, permitted bool
		change             func(*moment)
	}{
		"no obstacle":        {true, true, func(*moment) {}},
		"no terminating pod": {false, true, func(m *moment) { m.Workloads.StatefulTerminating = false }},
		"no taint.fast":      {change: func(m *moment) { m.policy.Fast = false }},
		"a pause":            {change: func(m *moment) { m.Node.Paused = "maintenance" }},
		"a foreign taint":    {change: func(m *moment) { m.Node.Taint.Present = true }},
		"a removed taint":    {change: func(m *moment) { m.Node.Taint.Removed, m.Node.Taint.RemovedSince = c.Name, at(50) }},
		"a heartbeat":        {change: func(m *moment) { m.Lease.RenewedAt, m.Lease.SeenAt = at(50), at(50) }},
		"a stale proof":      {change: func(m *moment) { m.Now = at(120) }},
	} {
		m := usual()
		k.change(m)
		checkDecidedAndPermitted(t, name, m, c, fencing.ActionForceDelete, k.decided, k.permitted)
	}
}

func TestEachConditionOfTheWaitForAnEvictionIsNecessary(t *testing.T) {
	for name, k := range map[string]struct {
		taints bool
		change func(*moment, *fencing.Case)
	}{
		"an eviction":           {false, func(*moment, *fencing.Case) {}},
		"just before the limit": {false, func(_ *moment, c *fencing.Case) { c.Taint.IntendedAt = at(25.5) }},
		"at the limit":          {true, func(m *moment, c *fencing.Case) { c.Taint.IntendedAt = m.Now.Add(-25 * time.Second) }},
		"no eviction":           {true, func(m *moment, _ *fencing.Case) { m.Workloads.StatefulEvicting = false }},
		"no taint.fast":         {true, func(m *moment, _ *fencing.Case) { m.policy.Fast = false }},
		"NoSchedule":            {true, func(_ *moment, c *fencing.Case) { c.Taint.Effect = fencing.NoSchedule }},
	} {
		p, c, o := tainting(t)
		p.Fast, o.Workloads.StatefulEvicting = true, true
		m := &moment{Observation: o, policy: p}
		k.change(m, &c)
		d := fencing.Decide(m.policy, c, m.Observation)
		if has(d, fencing.ActionTaint) != k.taints {
			t.Errorf("%s: got the actions %v, want the taint: %t", name, d.Actions, k.taints)
		}
		if limit := c.Taint.IntendedAt.Add(25 * time.Second); !k.taints && d.NextAt.After(limit) {
			t.Errorf("%s: got the next decision at %s, want it by %s", name, d.NextAt, limit)
		}
	}
}

func TestLongCaseRemembersTheDeletionBeforeTheTaint(t *testing.T) {
	p, c, o := tainting(t)
	p.Fast = true
	o.Workloads.Stateful, o.Workloads.StatefulTerminating = 1, true
	o.OwnerLookup = &fencing.OwnerLookup{}
	c = fencing.Decide(p, c, o).Case
	for i := range fencing.MaxTimeline {
		c = feed(p, c, reading(float64(55+10*i), fencing.Unknown))
		c = feed(p, c, reading(float64(60+10*i), fencing.On))
	}
	o = unresponsive(60 + 10*fencing.MaxTimeline)
	o.Node.Ready = fencing.ReadyTrue
	wantState(t, fencing.Decide(p, c, o).Case, fencing.Distrusted)
}

func TestSecondIntentRemembersTheDeletionBeforeTheTaint(t *testing.T) {
	p, c, o := tainting(t)
	c.Taint.EarlyDeletionAt = o.Now
	o.Node.Paused = "maintenance"
	c = fencing.Decide(p, c, o).Case
	wantState(t, c, fencing.Suspected)
	o.Node.Paused = ""
	c = fencing.Decide(p, c, o).Case
	wantState(t, c, fencing.Tainting)
	o.Node.Ready = fencing.ReadyTrue
	wantState(t, fencing.Decide(p, c, o).Case, fencing.Distrusted)
}

func TestDeletionBeforeTheTaintKeepsTheCauseOfASplitBrain(t *testing.T) {
	p, c, o := tainting(t)
	c.Taint.EarlyDeletionAt = o.Now
	o.Node.Paused = "maintenance"
	c = feed(p, fencing.Decide(p, c, o).Case, reading(55, fencing.On))
	c.Exposure.Released, c.Exposure.ReleasedAt, c.Exposure.Cause = []fencing.Ref{"pod shop/db-0"}, at(40), "someone else deleted it"
	if got := feed(p, c, reading(60, fencing.On)).Exposure; got.Cause != c.Exposure.Cause || !got.ReleasedAt.Equal(at(40)) {
		t.Errorf("got %+v, want the cause and time of %+v", got, c.Exposure)
	}
}

// checkDecidedAndPermitted checks Decide and Check separately. Check gets the new case only if a reading has changed its verdict.
func checkDecidedAndPermitted(t *testing.T, name string, m *moment, c fencing.Case, action fencing.ActionKind, decided, permitted bool) {
	t.Helper()
	d := fencing.Decide(m.policy, c, m.Observation)
	if has(d, action) != decided {
		t.Errorf("%s: got the actions %v, want %s: %t", name, d.Actions, action, decided)
	}
	if m.Sources[0].Reading != nil {
		c = d.Case
	}
	if got := fencing.Check(m.policy, c, m.Observation, action); (len(got) == 0) != permitted {
		t.Errorf("%s: got the violations %v, want it permitted: %t", name, got, permitted)
	}
}
