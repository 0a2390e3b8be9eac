package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// moment is the input of one decision in a sequence.
type moment struct {
	fencing.Observation
	second float64
	policy fencing.Policy
	// reading is the new reading of the first source.
	reading *fencing.Reading
}

// addSource adds a management path that has just returned the same reading as the first.
func (m *moment) addSource(name string) *fencing.Source {
	r := *m.reading
	r.Provider = name
	m.Sources = append(m.Sources, fencing.Source{Provider: name, Expected: m.Sources[0].Expected, Reading: &r})
	return &m.Sources[len(m.Sources)-1]
}

func (m *moment) fail(kind fencing.FailureKind) {
	m.reading.Power, m.reading.Failure.Kind = fencing.Unknown, kind
}

func (m *moment) request(r fencing.Request) {
	m.Requests, m.RereadRequests = []fencing.Request{r}, []fencing.Request{r}
}

// situation leads to an action within 100 s, unless one of its obstacles is present.
type situation struct {
	action    fencing.ActionKind
	setUp     func(*moment)
	obstacles obstacles
}

type obstacles map[string]func(*moment)

// play decides every 5 s, and returns Check's result for each time that Decide chooses the action.
func (s situation) play(obstacle func(*moment)) (results [][]fencing.Violation) {
	var c fencing.Case
	for second := 15.0; second <= 100; second += 5 { // The case keeps all of these readings.
		m := &moment{unresponsive(second + 0.1), second, policy(), new(reading(second, fencing.Off))}
		m.Sources[0].Reading = m.reading
		s.setUp(m)
		obstacle(m)
		d := fencing.Decide(m.policy, c, m.Observation)
		if c = d.Case; has(d, s.action) {
			results = append(results, fencing.Check(m.policy, c, m.Observation, s.action))
		}
	}
	return results
}

func hangs(m *moment) { m.policy.Mode, m.reading.Power = fencing.Fence, fencing.On }

func agentRuns(m *moment) {
	s := m.addSource("watchdog")
	s.Watchdog, s.Reading.Power, s.Reading.Failure = true, fencing.Unknown, fencing.Failure{}
	s.Reading.Watchdog = fencing.Watchdog{BootID: "boot-1", RenewedAt: m.Now, Bound: time.Minute}
}

var situations = map[string]situation{
	"power loss": {fencing.ActionTaint, func(m *moment) { m.policy.AllowUnproved, m.policy.Combine = true, fencing.CombineAny }, obstacles{
		"too few readings":    func(m *moment) { m.policy.Readings = 30 },
		"old readings":        func(m *moment) { m.Now = m.Now.Add(m.policy.Freshness) },
		"failed readings":     func(m *moment) { m.reading.Failure = fencing.Failure{Kind: fencing.Busy, Throttled: true} },
		"a conflict":          func(m *moment) { m.reading.Hints.Conflict = "the chassis reports On" },
		"a shared address":    func(m *moment) { m.Sources[0].Shared, m.reading.Identity = true, fencing.Identity{} },
		"a contradicted path": func(m *moment) { m.Sources[0].ContradictedSince = at(-600) },
		"a live agent":        agentRuns,
		"an On without an identity": func(m *moment) {
			r := m.addSource("other").Reading
			m.policy.AllowUnproved, r.Power, r.Identity = false, fencing.On, fencing.Identity{}
		},
	}},
	"lost request": {fencing.ActionTaint, func(m *moment) {
		if m.second == 30 {
			m.fail(fencing.TimedOut)
		}
	}, obstacles{
		"a late answer": func(m *moment) {
			if m.policy.Freshness = 30 * time.Second; m.second == 35 {
				m.Sources[0].Reading = nil
			}
		},
		"a rejected login": func(m *moment) {
			if m.second == 30 {
				m.fail(fencing.Unauthorized)
			}
		},
		"no recent answer before it": func(m *moment) {
			if m.second < 30 {
				m.Now, *m.reading = at(m.second-59.9), reading(m.second-60, fencing.On)
			}
		},
		"an error response to the retry": func(m *moment) {
			if m.second == 35 {
				m.Sources[0].Earlier = []*fencing.Reading{{Provider: "bmc", AskedAt: at(32), AnsweredAt: at(33), Failure: fencing.Failure{Kind: fencing.Busy}}}
			}
		},
	}},
	"manual confirmation": {fencing.ActionTaint, func(m *moment) {
		if m.fail(fencing.Unreachable); m.second >= 60 {
			m.request(fencing.Request{ID: "1", Kind: fencing.RequestConfirmOff, At: at(60)})
		}
	}, obstacles{"a live agent": agentRuns}},
	"watchdog": {fencing.ActionTaint, func(m *moment) {
		m.fail(fencing.Unreachable)
		agentRuns(m)
		w := &m.Sources[1].Reading.Watchdog
		w.RenewedAt, w.Silent, w.EndedBy = at(0), m.Now.Sub(at(0)), at(60)
	}, obstacles{
		"another boot":        func(m *moment) { m.Sources[1].Reading.Watchdog.BootID = "boot-0" },
		"a BMC that responds": func(m *moment) { *m.reading = reading(m.second, fencing.On) },
	}},
	"hang": {fencing.ActionPowerOff, func(m *moment) {
		hangs(m)
		m.policy.StartWithin = time.Minute
		m.Node.ControlPlane, m.Quorum = true, fencing.QuorumFacts{Members: 3, HealthyMembers: 2, APIServers: 2}
		m.Cluster.Domain = fencing.DomainFacts{Name: "a", Counts: fencing.Counts{Nodes: 4, NotReady: 1}}
	}, obstacles{
		"a new leader":           func(m *moment) { m.Node.NotReadySeenAt = at(min(m.second, 70)) },
		"a recent outage":        func(m *moment) { m.Cluster.ReconnectedAt = at(min(m.second, 70)) },
		"the only API server":    func(m *moment) { m.Quorum.APIServers = 0 },
		"work on another member": func(m *moment) { m.Quorum.Announced = 1 },
		"a storm":                func(m *moment) { m.Cluster.NotReady = 6 },
		"a storm in the domain":  func(m *moment) { m.Cluster.NotReady, m.Cluster.Domain.NotReady = 3, 3 },
		"tainted nodes":          func(m *moment) { m.Cluster.Fenced = 4 },
		"a power-off in the domain": func(m *moment) {
			m.policy.Budget.MaxConcurrent, m.policy.Budget.PerDomain.MaxConcurrent = 2, 1
			m.Cluster.InAction, m.Cluster.Domain.InAction = 1, 1
		},
	}},
	"broken node": {fencing.ActionPowerOff, func(m *moment) {
		*m = *brokenSinceStart(m.second)
		m.policy.PowerOffAfter, m.Health.BrokenPowerOffs = 0, nil
	}, obstacles{
		"Ready in an older boot": func(m *moment) { m.Health.ReadyBootID = "boot-0" },
		"only a removed pod":     func(m *moment) { m.Workloads.Attachments, m.Health.Removed = nil, []fencing.Ref{"pod db-0"} },
	}},
	"detector's request": {fencing.ActionPowerOff, func(m *moment) {
		hangs(m)
		m.policy.PowerOffAfter, m.DetectorRequests = time.Hour, []fencing.DetectorRequest{{At: at(15)}}
	}, obstacles{"a reboot": func(m *moment) { m.reading.Hints.LastReset = at(10) }}},
	"silent host": {fencing.ActionPowerOff, func(m *moment) {
		hangs(m)
		m.policy.PowerOffAfter, m.policy.PowerOffWhenSilent = time.Hour, true
		m.Port = fencing.PortFacts{VerifiedBootID: "boot-1", SilentSince: at(15), SilentAt: m.Now, Reference: true}
	}, obstacles{
		"no answer in this boot":        func(m *moment) { m.Port.VerifiedBootID = "boot-0" },
		"no answer from a healthy node": func(m *moment) { m.Port.Reference = false },
	}},
	"dead kubelet": {fencing.ActionPowerOff, func(m *moment) {
		hangs(m)
		m.policy.PowerOffAfter, m.policy.StartWithin, m.policy.PowerOffWhenSilent, m.policy.PowerOffWhenBroken = 0, time.Hour, true, true
		m.Port = fencing.PortFacts{VerifiedBootID: "boot-1", NotSilent: "refused", RefusedSince: at(15), RefusedAt: m.Now}
	}, obstacles{"a completed handshake": func(m *moment) { m.Port.NotRefused = "a handshake" }}},
	"stuck pod on a degraded node": {fencing.ActionPowerOff, func(m *moment) {
		*m = *stuckSinceStart(m.second + 250)
	}, obstacles{
		"no illness.powerOff": func(m *moment) { m.policy.PowerOffWhenDegraded = false },
		"no cordon":           func(m *moment) { m.Node.OwnCordon = false },
	}},
	"request despite heartbeats that waits for the budget": {fencing.ActionPowerOff, func(m *moment) {
		hangs(m)
		m.Node.Ready, m.Cluster.NotReady, m.Lease.RenewedAt, m.Lease.SeenAt = fencing.ReadyTrue, 0, at(m.second), at(m.second)
		m.request(fencing.Request{ID: "1", Kind: fencing.RequestPowerOff, At: at(15), LiveBootID: "boot-1"})
		if m.second < 60 {
			m.Cluster.InAction = 1
		}
	}, obstacles{
		"one node too many": func(m *moment) { m.Cluster.NotReady = 4 },
		"a restored request": func(m *moment) {
			r := m.Requests[0]
			r.LeaseRenewedAt = at(0).Add(-fencing.RequestLasts)
			m.request(r)
		},
		"a reboot": func(m *moment) {
			if m.second > 40 {
				m.Node.BootID = "boot-2"
			}
		},
		"a recovery": func(m *moment) {
			if m.second < 40 {
				m.Node.Ready = fencing.ReadyFalse
			}
		},
	}},
	"return of a tainted node": {fencing.ActionUntaint, func(m *moment) {
		m.Observation, m.reading.Power = ready(m.Observation), fencing.On
		m.Node.Taint, m.Workloads = fencing.TaintFacts{Present: true, Case: "n1-1", BootID: "boot-1"}, fencing.Workloads{Known: true}
	}, obstacles{"no boot ID": func(m *moment) { m.Node.BootID = "" }}},
	"return of a storage-fenced node": {fencing.ActionLiftStorage, func(m *moment) {
		m.Observation, m.reading.Power = ready(m.Observation), fencing.On
		m.Storage.Known, m.Storage.Fences = true, []fencing.StorageFence{{Name: "n1-1", NodeUID: "uid-1", BootID: "boot-1", SystemUUID: ourUUID, Done: true}}
	}, obstacles{"another machine": func(m *moment) { m.Node.SystemUUID = otherUUID }}},
	"dead BMC": {fencing.ActionFenceStorage, func(m *moment) {
		m.fail(fencing.Unreachable)
		m.policy.StorageFence, m.Storage.Known, m.Sources[0].Host = []string{"rbd"}, true, "bmc-1"
		m.Storage.Coverage = &fencing.StorageCoverage{Targets: []fencing.StorageTarget{{Class: "rbd", CIDRs: []string{"192.0.2.1/32"}}}}
	}, obstacles{
		"a rejected login":      func(m *moment) { m.fail(fencing.Unauthorized) },
		"an uncovered workload": func(m *moment) { m.Storage.Coverage.Unmet = []string{"db-0 has a local volume"} },
	}},
}

// TestObstacles checks that Decide chooses no action that a rule forbids. If it does, the failure says whether Check stops
// the action. test/mutations parses these messages.
func TestObstacles(t *testing.T) {
	for name, s := range situations {
		if results := s.play(func(*moment) {}); len(results) == 0 || len(results[0]) > 0 {
			t.Errorf("%s without an obstacle: got the results %v from Check, want a permitted %s", name, results, s.action)
		}
		for what, obstacle := range s.obstacles {
			for _, violations := range s.play(obstacle) {
				reportIgnored(t, name, what, s.action, violations)
			}
		}
	}

	p, c, o := poweringOn(t) // A whole failover takes longer than a situation.
	c.PowerOn.Attempts, c.PowerOn.IntendedAt = 0, time.Time{}
	if !has(fencing.Decide(p, c, o), fencing.ActionPowerOn) {
		t.Error("failover without an obstacle: got no power-on, want one")
	}
	o.Node.Deletion = fencing.DeletionFacts{At: at(130), OtherFinalizers: true}
	if d := fencing.Decide(p, c, o); has(d, fencing.ActionPowerOn) {
		reportIgnored(t, "failover", "another finalizer", fencing.ActionPowerOn, fencing.Check(p, d.Case, o, fencing.ActionPowerOn))
	}
}

// reportIgnored fails the test because Decide chose an action despite an obstacle, and says whether Check refused it.
func reportIgnored(t *testing.T, name, obstacle string, action fencing.ActionKind, violations []fencing.Violation) {
	t.Helper()
	if len(violations) == 0 {
		t.Fatalf("Decide and Check permit %s despite %s (%s)", action, obstacle, name)
	}
	t.Errorf("%s: Decide ignores %s, but Check refuses %s: %v", name, obstacle, action, violations)
}
