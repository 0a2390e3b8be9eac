package fencing_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// beforeStorageAction runs a scenario with a dead BMC, and returns the arguments of Check for the action's first occurrence.
func beforeStorageAction(t *testing.T, action fencing.ActionKind) (p fencing.Policy, c fencing.Case, o fencing.Observation) {
	t.Helper()
	w := scenario.New()
	w.Watch(func(in journal.Input, d fencing.Decision) {
		if !c.Open() && slices.ContainsFunc(d.Actions, func(a fencing.Action) bool { return a.Kind == action }) {
			p, c, o = in.Policy, d.Case, in.Observation
		}
	})
	if _, err := w.Exec("policy storage-fence=rbd\nbmc fails=Unreachable\nkubelet stops\nrun 2m\nmachine reset boot=30s\nrun 2m\n"); err != nil {
		t.Fatal(err)
	}
	if got := fencing.Check(p, c, o, action); len(got) != 0 {
		t.Fatalf("%s is refused: %v", action, got)
	}
	return p, c, o
}

func TestCheckStorageFence(t *testing.T) {
	coverage := func(c fencing.StorageCoverage) func(*fencing.Policy, *fencing.Case, *fencing.Observation) {
		return func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Storage.Coverage = &c }
	}
	fence := func(change func(*fencing.StorageFence)) func(*fencing.Policy, *fencing.Case, *fencing.Observation) {
		return func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Storage.Fences = slices.Clone(o.Storage.Fences)
			change(&o.Storage.Fences[0])
		}
	}
	elsewhere := fencing.StorageCoverage{Targets: []fencing.StorageTarget{{Class: "rbd", CIDRs: []string{"192.0.2.99/32"}}}}
	both := []violation{
		{"not inspected", "S19", "not been inspected", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Storage.Coverage = nil }},
		{"an unmet condition", "S19", "not opted in", coverage(fencing.StorageCoverage{Unmet: []string{"not opted in"}})},
		{"no volume", "S19", "no volume", coverage(fencing.StorageCoverage{})},
		{"another address", "S19", "192.0.2.", coverage(elsewhere)},
		{"another boot", "S19", "boot", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Storage.BootID = "boot-0" }},
		{"heartbeats", "S4", "renewed", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Lease.RenewedAt, o.Lease.SeenAt = o.Now, o.Now
		}},
		{"a possible split brain", "S18", "db-0", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Exposure.Released = []fencing.Ref{"pod db-0"}
		}},
		{"Ready", "S4", "Ready condition", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Ready = fencing.ReadyTrue }},
		{"paused", "S5", "paused", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.Paused = "by otto" }},
		{"claimed", "S8", "claims", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
			o.Node.Claims = []fencing.Claim{{By: "karpenter"}}
		}},
		{"a stale view", "S6", "connection", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.RegainedAt = o.Now }},
		{"Observe", "", "", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.Mode = fencing.Observe }},
		{"being lifted", "", "", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) { c.Storage.LiftIntendedAt = o.Now }},
	}
	for action, violations := range map[fencing.ActionKind][]violation{
		fencing.ActionFenceStorage: slices.Concat(both, []violation{
			{"no intent", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Storage.Fences = nil }},
			{"not enabled", "S19", "settings", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.StorageFence = nil }},
			{"a stale entry", "S19", "cannot be queried", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Unaddressed = "stale" }},
			{"a provider responds", "S19", "may still report", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
				o.Sources[0].Reading = &fencing.Reading{Provider: "bmc", AskedAt: o.Now, AnsweredAt: o.Now, Power: fencing.On}
			}},
			{"the BMC rejects the password", "S19", "may have power", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
				o.Sources[0].Host = "192.0.2.1"
				o.Sources[0].Reading = &fencing.Reading{Provider: "bmc", AskedAt: o.Now, AnsweredAt: o.Now, Failure: fencing.Failure{Kind: fencing.Unauthorized}}
			}},
			{"only the previous leader's readings", "S19", "this leader has not tried", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
				o.LeaderSince = o.Now.Add(time.Microsecond)
			}},
			{"a Lease that was only just seen", "S4", "renewed", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Lease.SeenAt = o.Now }},
			{"an entry of the driver's", "S19", "CSI driver", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) { c.Storage.DetachedAt = o.Now }},
			{"too many unresponsive", "S6", "3 of 5", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Cluster.NotReady = 3 }},
			{"too many fenced", "S6", "3 of 5", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Storage.Uncounted = 2 }},
			{"the cooldown", "S6", "cooldown", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
				o.Storage.StormSeenAt = o.Now.Add(-time.Minute)
			}},
		}),
		fencing.ActionTaint: slices.Concat(both, []violation{
			{"no fence", "S19", "has succeeded", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Storage.Fences = nil }},
			{"no result", "S19", "has succeeded", fence(func(f *fencing.StorageFence) { f.Done = false })},
			{"another case's", "S19", "has succeeded", fence(func(f *fencing.StorageFence) { f.Case = "other" })},
			{"another boot's", "S19", "has succeeded", fence(func(f *fencing.StorageFence) { f.BootID = "boot-0" })},
			{"unfenced", "S19", "being lifted", fence(func(f *fencing.StorageFence) { f.Lifting = true })},
		}),
		fencing.ActionLiftStorage: {
			{"no intent", "S9", "not stored", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
				c.Storage.LiftIntendedAt = time.Time{}
			}},
			{"the old boot", "S1", "", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) { o.Node.BootID = c.Storage.BootID }},
			{"no boot ID", "S1", "", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) { o.Node.BootID = "" }},
			{"an earlier Node's fence", "S19", "another Node", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Storage.NodeUID = "uid-0" }},
		},
		fencing.ActionUntaint: {
			{"not lifted", "S19", "not been lifted", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.Storage.LiftedAt = time.Time{} }},
			{"not lifted, and distrusted", "S19", "not been lifted", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
				c.State, c.Storage.LiftedAt = fencing.Distrusted, time.Time{}
			}},
			{"an unknown fence", "S19", "other", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
				o.Storage.Fences = []fencing.StorageFence{{Name: "other"}}
			}},
			{"the driver's cool-down", "S10", "CSI driver", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
				c.Storage.DriverFences, c.Storage.DetachedAt = true, o.Now
			}},
			{"the driver, and the old boot", "S10", "not rebooted", func(_ *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
				c.State, c.Storage.DriverFences, c.Storage.Attached, o.Node.BootID = fencing.Distrusted, true, 1, c.BootID
			}},
		},
	} {
		t.Run(action.String(), func(t *testing.T) {
			p, c, o := beforeStorageAction(t, action)
			for _, v := range violations {
				v.try(t, p, c, o, action)
			}
		})
	}
}
