package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

func TestEachConditionOfAnIdleCaseIsNecessary(t *testing.T) {
	idle := func(change func(*moment)) bool {
		first, next := stuckSinceStart(598), stuckSinceStart(600)
		first.policy.PowerOffWhenDegraded, next.policy.PowerOffWhenDegraded = false, false
		change(next)
		return fencing.Decide(next.policy, fencing.Decide(first.policy, fencing.Case{}, first.Observation).Case, next.Observation).Idle
	}
	if !idle(func(*moment) {}) {
		t.Fatal("got a busy case for a stuck pod, want an idle one")
	}
	for name, change := range map[string]func(*moment){
		"a late Lease":   func(m *moment) { m.Lease.SeenAt = at(570) },
		"NotReady":       func(m *moment) { m.Node.Ready = fencing.ReadyFalse },
		"a taint":        func(m *moment) { m.Node.Taint.Present = true },
		"an Off reading": func(m *moment) { m.Sources[0].Reading = new(reading(599.8, fencing.Off)) },
		"a request":      func(m *moment) { m.Requests = []fencing.Request{{ID: "1", Kind: fencing.RequestPowerOff, At: m.Now}} },
		"a coming power-off": func(m *moment) {
			m.policy.PowerOffWhenDegraded = true
			m.Health.CordonedSince = at(590)
		},
	} {
		if idle(change) {
			t.Errorf("%s: got an idle case, want a busy one", name)
		}
	}
}
