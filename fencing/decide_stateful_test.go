package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

func TestEachConditionOfTheChangeToNoExecuteIsNecessary(t *testing.T) {
	p, c, later := tainted(t)
	rebooted := func(m *moment) {
		m.Node.BootID = "boot-2"
		m.Node.Ready = fencing.ReadyTrue
	}
	for name, k := range map[string]struct {
		decided, permitted bool
		change             func(*moment)
	}{
		"the time is up":          {true, true, func(*moment) {}},
		"a reboot":                {true, true, rebooted},
		"a cordon":                {true, true, func(m *moment) { m.Node.Cordoned, m.policy.HoldCordoned = true, true }},
		"a Lease first seen now":  {true, true, func(m *moment) { m.Lease.SeenAt = at(70) }},
		"a refusal":               {true, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(70), Refused: true} }},
		"pods gone for a second":  {true, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(69), DoneAt: at(69)} }},
		"pods just gone":          {false, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(69), DoneAt: at(69.1)} }},
		"a refusal of some pods":  {false, true, func(m *moment) { m.Deferral = fencing.Deferral{Since: at(69), DoneAt: at(69.1), Refused: true} }},
		"remaining pods":          {false, true, func(m *moment) { m.Deferral.Since = at(66) }},
		"a configured NoSchedule": {change: func(m *moment) { m.Node.Taint.Deferred, m.Node.Taint.Effect = false, fencing.NoSchedule }},
		"another case's taint":    {change: func(m *moment) { m.Node.Taint.Case = "another" }},
		"Ready without a reboot":  {change: func(m *moment) { m.Node.Ready = fencing.ReadyTrue }},
		"a heartbeat":             {change: func(m *moment) { m.Lease.RenewedAt, m.Lease.SeenAt = at(69), at(69) }},
		"a pause":                 {change: func(m *moment) { m.Node.Paused = "maintenance" }},
		"a pause after a reboot":  {change: func(m *moment) { rebooted(m); m.Node.Paused = "maintenance" }},
		"mode Observe":            {change: func(m *moment) { m.policy.Mode = fencing.Observe }},
		"the leader's node":       {change: func(m *moment) { m.Node.Host = true }},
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
