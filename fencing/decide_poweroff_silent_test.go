package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Decide and Check must each refuse to skip the waits if any one condition is missing (S5).
func TestSilentHostNeedsEveryCondition(t *testing.T) {
	agent := func(o *fencing.Observation, earlier, newest *fencing.Reading) {
		o.Sources = append(o.Sources, fencing.Source{Provider: "watchdog", Watchdog: true, ReadOnly: true, Earlier: []*fencing.Reading{earlier}, Reading: newest})
	}
	renewal := func(asked, renewed float64) *fencing.Reading {
		return &fencing.Reading{Provider: "watchdog", AskedAt: at(asked), AnsweredAt: at(asked), Watchdog: fencing.Watchdog{BootID: "boot-1", RenewedAt: at(renewed)}}
	}
	restartWith := func(change func(*fencing.Watchdog)) func(*fencing.Policy, *fencing.Case, *fencing.Observation) {
		return func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			newest := renewal(45, 0)
			change(&newest.Watchdog)
			agent(o, renewal(40, 0), newest)
			c.RestartedAt = at(20)
		}
	}
	after := func(nodes int, earlier ...float64) func(*fencing.Policy, *fencing.Case, *fencing.Observation) {
		return func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Cluster.Nodes = nodes
			for _, second := range earlier {
				o.Health.AutoPowerOffs = append(o.Health.AutoPowerOffs, at(second))
			}
		}
	}
	observe := func() fencing.Observation {
		o, r := unresponsive(50.1), reading(50, fencing.On)
		o.Sources[0].Reading = &r
		o.Port = fencing.PortFacts{VerifiedBootID: "boot-1", SilentSince: at(19), SilentAt: at(49), Reference: true}
		return o
	}
	for name, k := range map[string]struct {
		change func(*fencing.Policy, *fencing.Case, *fencing.Observation)
		want   bool
	}{
		"all conditions": {func(*fencing.Policy, *fencing.Case, *fencing.Observation) {}, true},
		"a dead agent": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			agent(o, renewal(40, 0), renewal(45, 0))
		}, true},
		"a live agent": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			agent(o, renewal(40, 39), renewal(45, 44))
		}, false},
		"a reset by the watchdog":           {restartWith(func(w *fencing.Watchdog) { w.Bound = time.Minute }), true},
		"a restart of a disarmed machine":   {restartWith(func(w *fencing.Watchdog) { w.Uncovered = "disarmed" }), false},
		"an agent armed in an earlier boot": {restartWith(func(w *fencing.Watchdog) { w.Bound, w.BootID = time.Minute, "boot-0" }), false},
		"an unread agent": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Sources = append(o.Sources, fencing.Source{Watchdog: true})
		}, false},
		"no opt-in":       {func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.PowerOffWhenSilent = false }, false},
		"Ready is False":  {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyFalse }, false},
		"silent for 29 s": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Port.SilentSince = at(20) }, false},
		"old probes": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Port.SilentSince, o.Port.SilentAt = at(-20), at(20)
		}, false},
		"one answer":                   {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Port.NotSilent = "refused" }, false},
		"another boot":                 {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Port.VerifiedBootID = "boot-0" }, false},
		"no reference":                 {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Port.Reference = false }, false},
		"a cordon":                     {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Cordoned = true }, false},
		"a shutdown":                   {func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.ShutdownAt = at(15) }, false},
		"a restart":                    {func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.RestartedAt = at(20) }, false},
		"a later heartbeat":            {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.RenewedAt = at(16) }, false},
		"an earlier outage":            {func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Boot.FullWait = "an outage" }, false},
		"the end of a pause":           {func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Boot.Paused = true }, false},
		"an unseen failure":            {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.ReconnectedAt = at(0) }, false},
		"an outage before the failure": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.ReconnectedAt = at(-5) }, true},
		"the second in an hour":        {after(5, -600), true},
		"the third in an hour":         {after(5, -600, -3540), false},
		"the third in over an hour":    {after(5, -600, -3560), true},
		"the third of 299 nodes":       {after(299, -600, -1200), false},
		"the third of 300 nodes":       {after(300, -600, -1200), true},
		"the fourth of 300 nodes":      {after(300, -600, -1200, -1800), false},
		"a broken node's power-off": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Health.BrokenPowerOffs = []time.Time{at(-600), at(-1200)}
		}, true},
		"work on another member": {func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.ControlPlane, o.Quorum = true, fencing.QuorumFacts{Members: 3, HealthyMembers: 2, APIServers: 2, Announced: 1}
		}, true},
		"work on another member during the boot": {func(p *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
			restartWith(func(w *fencing.Watchdog) { w.Bound = time.Minute })(p, c, o)
			o.Node.ControlPlane, o.Quorum = true, fencing.QuorumFacts{Members: 3, HealthyMembers: 2, APIServers: 2, Announced: 1}
		}, false},
		"a second failed node": {func(p *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			p.Budget.MaxConcurrent, o.Cluster.RecentlyFailed = 2, 2
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			p, c := hung()
			p.StartWithin, p.PowerOffWhenSilent = 5*time.Minute, true
			intended := fencing.Decide(p, c, observe()).Case
			o := observe()
			k.change(&p, &c, &o)
			if got := has(fencing.Decide(p, c, o), fencing.ActionPowerOff); got != k.want {
				t.Errorf("Decide: got a power-off: %t, want %t", got, k.want)
			}
			o = observe()
			k.change(&p, &intended, &o)
			if got := fencing.Check(p, intended, o, fencing.ActionPowerOff); (len(got) == 0) != k.want {
				t.Errorf("Check: got %v, want a power-off: %t", got, k.want)
			}
		})
	}
}
