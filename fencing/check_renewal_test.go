package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestEachConditionOfARenewalIsNecessary(t *testing.T) {
	p, c, later := tainted(t)
	for name, k := range map[string]struct {
		decided, permitted bool
		change             func(*moment)
	}{
		"a refused eviction":    {true, true, func(*moment) {}},
		"an expired toleration": {true, true, func(m *moment) { m.Workloads.Undeleted["db-0"] = 5 * time.Second }},
		"a recent renewal":      {false, true, func(m *moment) { m.Node.Taint.RenewedAt = at(65) }},
		"a large outage":        {false, true, func(m *moment) { m.Cluster.NotReady = 100 }},
		"a toleration":          {change: func(m *moment) { m.Workloads.Undeleted["db-0"] = time.Minute }},
		"terminating pods":      {change: func(m *moment) { m.Workloads.Undeleted = nil }},
		"a removed taint":       {change: func(m *moment) { m.Node.Taint = fencing.TaintFacts{} }},
		"a foreign taint":       {change: func(m *moment) { m.Node.Taint.Case = "" }},
		"a Ready node":          {change: func(m *moment) { m.Node.Ready = fencing.ReadyTrue }},
		"a heartbeat":           {change: func(m *moment) { m.Lease.SeenAt = at(69) }},
		"another boot":          {change: func(m *moment) { m.Node.BootID = "boot-2" }},
		"a pause":               {change: func(m *moment) { m.Node.Paused = "maintenance" }},
		"mode Observe":          {change: func(m *moment) { m.policy.Mode = fencing.Observe }},
		"the leader's node":     {change: func(m *moment) { m.Node.HostsController = true }},
		"another machine": {change: func(m *moment) {
			m.Sources[0].Reading = new(reading(69, fencing.Off))
			m.Sources[0].Reading.Identity.UUID = otherUUID
		}},
	} {
		m := &moment{Observation: later(70), policy: p}
		m.Workloads = fencing.Workloads{Known: true, Leaving: []string{"db-0"}, Undeleted: map[string]time.Duration{"db-0": 0}}
		k.change(m)
		checkDecidedAndPermitted(t, name, m, c, fencing.ActionRenewTaint, k.decided, k.permitted)
	}
}
