package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// An interruption counts even if the configuration enables the shortcut only afterwards.
func TestInterruptionBeforeAReloadRulesOutADeadKubelet(t *testing.T) {
	p, c := hung()
	p.Mode = fencing.Confirm
	c = decideAfterOn(p, c, 60, func(o *fencing.Observation) { o.Node.Paused = "maintenance" }).Case
	c = decideAfterOn(p, c, 90, nil).Case
	p.Mode, p.StartWithin, p.PowerOffAfter, p.PowerOffWhenSilent, p.PowerOffWhenBroken = fencing.Fence, 5*time.Minute, time.Minute, true, true
	d := decideAfterOn(p, c, 130, func(o *fencing.Observation) {
		o.Port = fencing.PortFacts{VerifiedBootID: "boot-1", NotSilent: "refused", RefusedSince: at(95), RefusedAt: at(129)}
	})
	if has(d, fencing.ActionPowerOff) {
		t.Error("got a power-off 40 s after a pause, want the wait for a boot")
	}
}

// Decide and Check must each refuse to shorten the wait for a dead kubelet if any one condition is missing (S5).
func TestDeadKubeletNeedsEveryCondition(t *testing.T) {
	type input struct {
		fencing.Observation
		policy fencing.Policy
		kase   fencing.Case
	}
	begin := func() *input {
		in := &input{Observation: unresponsive(120.1)}
		in.policy, in.kase = hung()
		in.policy.StartWithin, in.policy.PowerOffAfter = 5*time.Minute, time.Minute
		in.policy.PowerOffWhenSilent, in.policy.PowerOffWhenBroken = true, true
		in.Sources[0].Reading = new(reading(120, fencing.On))
		in.Port = fencing.PortFacts{VerifiedBootID: "boot-1", NotSilent: "refused", RefusedSince: at(15), RefusedAt: at(119)}
		return in
	}
	agent := func(asked float64) *fencing.Reading {
		return &fencing.Reading{Provider: "watchdog", AskedAt: at(asked), AnsweredAt: at(asked), Watchdog: fencing.Watchdog{BootID: "boot-1", RenewedAt: at(asked - 1)}}
	}
	for name, k := range map[string]struct {
		change func(*input)
		want   bool
	}{
		"all conditions": {func(*input) {}, true},
		"a live agent": {func(in *input) {
			in.Sources = append(in.Sources, fencing.Source{Provider: "watchdog", Watchdog: true, ReadOnly: true, Earlier: []*fencing.Reading{agent(110)}, Reading: agent(115)})
		}, true},
		"a silent host this hour":      {func(in *input) { in.Health.AutoPowerOffs = []time.Time{at(-600)} }, true},
		"no whenSilent":                {func(in *input) { in.policy.PowerOffWhenSilent = false }, false},
		"no whenBroken":                {func(in *input) { in.policy.PowerOffWhenBroken = false }, false},
		"a longer wait":                {func(in *input) { in.policy.PowerOffAfter = 61 * time.Second }, false},
		"Ready is False":               {func(in *input) { in.Node.Ready = fencing.ReadyFalse }, false},
		"a port from another boot":     {func(in *input) { in.Port.VerifiedBootID = "boot-0" }, false},
		"one other result":             {func(in *input) { in.Port.NotRefused = "a handshake" }, false},
		"an earlier leader's result":   {func(in *input) { in.kase.Boot.NotBroken = "a handshake" }, false},
		"probes for 29 s":              {func(in *input) { in.Port.RefusedSince = at(90) }, false},
		"old probes":                   {func(in *input) { in.Port.RefusedAt = at(60) }, false},
		"a later heartbeat":            {func(in *input) { in.Lease.RenewedAt = at(16) }, false},
		"a shutdown":                   {func(in *input) { in.kase.ShutdownAt = at(15) }, false},
		"a restart":                    {func(in *input) { in.kase.RestartedAt = at(20) }, false},
		"a crash dump":                 {func(in *input) { in.Node.DumpSeenAt = at(110) }, false},
		"the end of a pause":           {func(in *input) { in.kase.Boot.Paused = true }, false},
		"the end of an outage":         {func(in *input) { in.Cluster.ReconnectedAt = at(30) }, false},
		"a cordon":                     {func(in *input) { in.Node.Cordoned = true }, false},
		"a claim":                      {func(in *input) { in.Node.Claims = []fencing.Claim{{By: "medik8s-lease"}} }, false},
		"a pause":                      {func(in *input) { in.Node.Paused = "maintenance" }, false},
		"another unhealthy node":       {func(in *input) { in.Health.LastUnhealthy = fencing.UnhealthyNode{Node: "n2", Ongoing: true} }, false},
		"another node's late recovery": {func(in *input) { in.Health.LastUnhealthy = fencing.UnhealthyNode{Node: "n2", EndedAt: at(5)} }, false},
		"a broken node this hour":      {func(in *input) { in.Health.BrokenPowerOffs = []time.Time{at(-3000)} }, false},
	} {
		t.Run(name, func(t *testing.T) {
			in := begin()
			intended := fencing.Decide(in.policy, in.kase, in.Observation).Case
			k.change(in)
			if got := has(fencing.Decide(in.policy, in.kase, in.Observation), fencing.ActionPowerOff); got != k.want {
				t.Errorf("Decide: got a power-off: %t, want %t", got, k.want)
			}
			in = begin()
			in.kase = intended
			k.change(in)
			if got := fencing.Check(in.policy, in.kase, in.Observation, fencing.ActionPowerOff); (len(got) == 0) != k.want {
				t.Errorf("Check: got %v, want a power-off: %t", got, k.want)
			}
		})
	}
}
