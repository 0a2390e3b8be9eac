package fencing

import (
	"testing"
	"time"
)

// TestWatchdog checks that Decide and Check each enforce every condition of S17.
func TestWatchdog(t *testing.T) {
	const bound = 46 * time.Second
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	lastRenewal := now.Add(-80 * time.Second)
	id := Identity{UUID: "4c4c4544-0035-3410-8050-c6c04f314733"}
	reports := func(p PowerState, at time.Time) *Reading {
		return &Reading{Provider: "bmc", AskedAt: at, AnsweredAt: at, Power: p, Identity: id}
	}
	for name, c := range map[string]struct {
		change func(o *Observation, bmc *Source, dog *Reading)
		taints bool
	}{
		"ended":                          {func(*Observation, *Source, *Reading) {}, true},
		"alone":                          {func(o *Observation, _ *Source, _ *Reading) { o.Sources = o.Sources[1:] }, true},
		"a machine without a BMC":        {func(_ *Observation, s *Source, _ *Reading) { s.Unaddressed, s.Reading = "none", nil }, true},
		"its outlet is on":               {func(_ *Observation, s *Source, _ *Reading) { s.Supply, s.Reading = true, reports(On, now) }, true},
		"not ended":                      {func(_ *Observation, _ *Source, r *Reading) { r.Watchdog.EndedBy = time.Time{} }, false},
		"less than the bound":            {func(_ *Observation, _ *Source, r *Reading) { r.Watchdog.Silent-- }, false},
		"no bound":                       {func(_ *Observation, _ *Source, r *Reading) { r.Watchdog.Bound = 0 }, false},
		"not covered":                    {func(_ *Observation, _ *Source, r *Reading) { r.Watchdog.Uncovered = "virtual" }, false},
		"failed":                         {func(_ *Observation, _ *Source, r *Reading) { r.Failure.Kind = TimedOut }, false},
		"old":                            {func(_ *Observation, _ *Source, r *Reading) { r.AskedAt = now.Add(-11 * time.Second) }, false},
		"another boot":                   {func(_ *Observation, _ *Source, r *Reading) { r.Watchdog.BootID = "before" }, false},
		"another machine":                {func(_ *Observation, _ *Source, r *Reading) { r.Identity.UUID = "1" + id.UUID[1:] }, false},
		"no identity":                    {func(_ *Observation, _ *Source, r *Reading) { r.Identity = Identity{} }, false},
		"the provider is not a watchdog": {func(o *Observation, _ *Source, _ *Reading) { o.Sources[1].Watchdog = false }, false},
		"in two groups":                  {func(o *Observation, _ *Source, _ *Reading) { o.Unaddressed = "two groups" }, false},
		"the kubelet outlived it":        {func(_ *Observation, _ *Source, r *Reading) { r.Watchdog.RenewedAt = lastRenewal.Add(-bound - 1) }, false},
		"a recent heartbeat":             {func(o *Observation, _ *Source, _ *Reading) { o.Lease.SeenAt = now.Add(1 - bound) }, false},
		"the BMC was not queried":        {func(_ *Observation, s *Source, _ *Reading) { s.Reading = nil }, false},
		"the BMC reports On":             {func(_ *Observation, s *Source, _ *Reading) { s.Reading = reports(On, now) }, false},
		"the BMC reported Suspended":     {func(_ *Observation, s *Source, _ *Reading) { s.Earlier = []*Reading{reports(Suspended, lastRenewal)} }, false},
		"the BMC reported Suspended long ago": {func(_ *Observation, s *Source, _ *Reading) {
			s.Earlier = []*Reading{reports(Suspended, lastRenewal)}
			for i := range 2 * MaxReadings {
				failed := *s.Reading
				failed.AskedAt = lastRenewal.Add(time.Duration(i+1) * time.Second)
				s.Earlier = append(s.Earlier, &failed)
			}
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			dog := &Reading{Provider: "dog", AskedAt: now, AnsweredAt: now, Identity: id, Watchdog: Watchdog{BootID: "boot", RenewedAt: lastRenewal, Bound: bound, Silent: bound, EndedBy: now}}
			o := Observation{
				Now: now, Node: NodeFacts{Name: "n", Exists: true, UID: "uid", BootID: "boot", Ready: ReadyUnknown}, Lease: LeaseFacts{Exists: true, RenewedAt: lastRenewal, SeenAt: lastRenewal},
				Cluster: ClusterFacts{Counts: Counts{Nodes: 5, NotReady: 1}}, Workloads: Workloads{Known: true, Leaving: []string{"db-0"}},
				Sources: []Source{
					{Provider: "bmc", Expected: Expectation{Identity: id}, Reading: &Reading{Provider: "bmc", AskedAt: now, AnsweredAt: now, Failure: Failure{Kind: Unreachable}}},
					{Provider: "dog", Expected: Expectation{Identity: id}, Watchdog: true, Reading: dog},
				},
			}
			c.change(&o, &o.Sources[0], dog)
			p := DefaultPolicy()
			kase := Decide(p, Case{}, o).Case
			if (kase.State == Tainting) != c.taints {
				t.Errorf("Decide: got %s, %+v; want taint %t", kase.State, kase.Verdict, c.taints)
			}
			kase.State, kase.Taint, kase.Verdict.Provider = Tainting, TaintRecord{Provider: "dog", IntendedAt: now, EvacuatedAt: lastRenewal}, "dog"
			if violations := Check(p, kase, o, ActionTaint); (len(violations) == 0) != c.taints {
				t.Errorf("Check = %v, want allowed = %t", violations, c.taints)
			}
			p.Fast, p.DeleteNodeAfter = true, time.Minute
			kase.State, kase.DeletionIntendedAt = Tainted, now
			o.Node.Taint, o.Workloads = TaintFacts{Present: true, Case: kase.Name}, Workloads{Known: true}
			for _, deletes := range []ActionKind{ActionDeleteNode, ActionForceDelete} {
				if len(Check(p, kase, o, deletes)) == 0 {
					t.Errorf("Check permits %s", deletes)
				}
			}
		})
	}
}
