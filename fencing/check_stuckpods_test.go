package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// stuckSinceStart returns the input for a Ready node that has had nodefence's cordon and a stuck pod since second 0.
func stuckSinceStart(second float64) *moment {
	m := brokenSinceStart(second)
	m.policy.PowerOffWhenDegraded = true
	m.Node.Ready, m.Node.OwnCordon = fencing.ReadyTrue, true
	m.Cluster.NotReady, m.Cluster.Explained = 0, 0
	m.Health = fencing.HealthFacts{ReadyBootID: m.Node.BootID, CordonedSince: at(0), Stopping: []fencing.StoppingPod{{Name: "db-0", GraceEnd: at(0), Deadline: at(0)}}}
	return m
}

// Each condition forbids the power-off by itself, in Decide and in Check.
func TestEachConditionForAReadyNodeIsNecessary(t *testing.T) {
	first, due := stuckSinceStart(598), stuckSinceStart(599)
	first.Health.CordonedSince = at(590)
	waiting := fencing.Decide(first.policy, fencing.Case{}, first.Observation).Case
	intent := fencing.Decide(due.policy, waiting, due.Observation)
	if got := fencing.Check(due.policy, intent.Case, due.Observation, fencing.ActionPowerOff); !has(intent, fencing.ActionPowerOff) || len(got) > 0 {
		t.Fatalf("got the actions %v and the violations %v, want a permitted power-off", intent.Actions, got)
	}
	for name, change := range map[string]func(*moment){
		"illness.powerOff is off": func(m *moment) { m.policy.PowerOffWhenDegraded = false },
		"whenBroken is off":       func(m *moment) { m.policy.PowerOffWhenBroken = false },
		"mode Confirm":            func(m *moment) { m.policy.Mode = fencing.Confirm },
		"no cordon":               func(m *moment) { m.Node.OwnCordon = false },
		"a recent cordon":         func(m *moment) { m.Health.CordonedSince = at(481) },
		"an undated cordon":       func(m *moment) { m.Health.CordonedSince = time.Time{} },
		"no pod":                  func(m *moment) { m.Health.Stopping = nil },
		"a recent deletion":       func(m *moment) { m.Health.Stopping[0].GraceEnd = at(421) },
		"another boot":            func(m *moment) { m.Node.BootID, m.Health.ReadyBootID = "boot-2", "boot-2" },
		"no more heartbeats":      func(m *moment) { m.Lease.SeenAt = at(570) },
		"another node's trouble":  func(m *moment) { m.Health.LastUnhealthy.Ongoing = true },
		"another node's recovery": func(m *moment) { m.Health.LastUnhealthy.EndedAt = at(481) },
		"an API server outage":    func(m *moment) { m.Cluster.RegainedAt = at(481) },
		"the hourly limit":        func(m *moment) { m.Health.BrokenPowerOffs = []time.Time{at(0)} },
		"a pause":                 func(m *moment) { m.Node.Paused = "maintenance" },
		"a claim":                 func(m *moment) { m.Node.Claims = []fencing.Claim{{By: "karpenter"}} },
		"a crash dump":            func(m *moment) { m.Node.DumpSeenAt = at(599) },
		"a full budget":           func(m *moment) { m.Cluster.InAction = 1 },
		"no quorum":               func(m *moment) { m.Node.ControlPlane = true },
		"the leader's node":       func(m *moment) { m.Node.HostsController = true },
	} {
		m := stuckSinceStart(600)
		change(m)
		if has(fencing.Decide(m.policy, waiting, m.Observation), fencing.ActionPowerOff) {
			t.Errorf("%s: got a power-off, want none", name)
		}
		if len(fencing.Check(m.policy, intent.Case, m.Observation, fencing.ActionPowerOff)) == 0 {
			t.Errorf("%s: got no violation, want one", name)
		}
	}
}
