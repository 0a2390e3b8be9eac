package fencing_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/nodefence/nodefence/fencing"
)

var t0 = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// at returns the time that is the given number of seconds into a test.
func at(seconds float64) time.Time { return t0.Add(time.Duration(seconds * float64(time.Second))) }

const (
	ourUUID   = "4c4c4544-0035-3410-8050-c6c04f314733"
	otherUUID = "11111111-2222-3333-4444-555555555555"
)

func policy() fencing.Policy {
	p := fencing.DefaultPolicy()
	p.Group = "workers"
	p.StartWithin = 0 // tests of the boot wait set this themselves
	return p
}

// unresponsive returns an observation, at the given second, of a node whose Ready condition is Unknown. Its Lease was last
// renewed at second 0, which the controller saw.
func unresponsive(now float64) fencing.Observation {
	return fencing.Observation{
		Now:       at(now),
		Node:      fencing.NodeFacts{Name: "n1", Exists: true, UID: "uid-1", Ready: fencing.ReadyUnknown, BootID: "boot-1", SystemUUID: ourUUID},
		Lease:     leaseAfterRenewal(leaseAfterRenewal(fencing.LeaseFacts{}, at(-10)), at(0)),
		Workloads: fencing.Workloads{Known: true, Leaving: []string{"db-0"}, Attachments: []string{"vol-1"}},
		Cluster:   fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 10, NotReady: 1}},
		Sources:   []fencing.Source{{Provider: "bmc", Expected: fencing.Expectation{Identity: fencing.Identity{UUID: ourUUID}}}},
	}
}

// leaseAfterRenewal returns the Lease after a renewal that the controller saw without delay.
func leaseAfterRenewal(l fencing.LeaseFacts, when time.Time) fencing.LeaseFacts {
	return l.Next(fencing.LeaseFacts{Exists: true, RenewedAt: when}, when)
}

// untrackedLease returns the Lease of a caller of Decide that does not use LeaseFacts.Next, as in the package's example.
func untrackedLease(renewed float64) fencing.LeaseFacts {
	return fencing.LeaseFacts{Exists: true, RenewedAt: at(renewed), SeenAt: at(renewed)}
}

// reading returns a reading that was requested at the given second and took 100 ms.
func reading(asked float64, p fencing.PowerState) fencing.Reading {
	return fencing.Reading{
		Provider: "bmc", Driver: "lab", Address: "https://bmc-1", AskedAt: at(asked), AnsweredAt: at(asked + 0.1),
		Power: p, Identity: fencing.Identity{UUID: ourUUID},
	}
}

// feed makes one decision for each reading, at the time of its response, and returns the resulting case.
func feed(p fencing.Policy, c fencing.Case, readings ...fencing.Reading) fencing.Case {
	for i := range readings {
		r := readings[i]
		o := unresponsive(0)
		o.Now, o.Sources[0].Reading = r.AnsweredAt, &r
		c = fencing.Decide(p, c, o).Case
	}
	return c
}

// offReadings returns a clean Off reading for every 5 s of a period.
func offReadings(from, to float64) []fencing.Reading {
	var rs []fencing.Reading
	for s := from; s <= to; s += 5 {
		rs = append(rs, reading(s, fencing.Off))
	}
	return rs
}

// decide returns the decision for an unresponsive node at the given second. If change is not nil, it edits the
// observation first.
func decide(p fencing.Policy, c fencing.Case, now float64, change func(*fencing.Observation)) fencing.Decision {
	o := unresponsive(now)
	if change != nil {
		change(&o)
	}
	return fencing.Decide(p, c, o)
}

func has(d fencing.Decision, kind fencing.ActionKind) bool {
	for _, a := range d.Actions {
		if a.Kind == kind {
			return true
		}
	}
	return false
}

// almostProved returns a case whose next reading, at second 50, completes the proof.
func almostProved(t *testing.T, p fencing.Policy) fencing.Case {
	t.Helper()
	c := feed(p, fencing.Case{}, offReadings(15, 45)...)
	if c.State != fencing.Suspected {
		t.Fatalf("got the state %s before the proof, want Suspected", c.State)
	}
	return c
}

// tainting returns a case with a stored intent to taint at second 50, and a policy and an observation with which it
// passes Check.
func tainting(t *testing.T) (fencing.Policy, fencing.Case, fencing.Observation) {
	t.Helper()
	p := policy()
	c := feed(p, almostProved(t, p), reading(50, fencing.Off))
	if c.State != fencing.Tainting {
		t.Fatalf("got the state %s, verdict %+v; want Tainting", c.State, c.Verdict)
	}
	return p, c, unresponsive(50.2)
}

// tainted returns a case whose node was tainted at second 51 and is now empty, and a function that returns later
// observations.
func tainted(t *testing.T) (fencing.Policy, fencing.Case, func(float64) fencing.Observation) {
	t.Helper()
	p, c, _ := tainting(t)
	name := c.Name
	see := func(now float64) fencing.Observation {
		o := unresponsive(now)
		o.Node.Taint = fencing.TaintFacts{Present: true, Case: name, BootID: "boot-1"}
		o.Workloads = fencing.Workloads{Known: true}
		return o
	}
	for _, s := range []float64{51, 52} {
		c = fencing.Decide(p, c, see(s)).Case
	}
	if c.State != fencing.Tainted || c.Taint.EvacuatedAt.IsZero() {
		t.Fatalf("got the state %s, want Tainted and evacuated", c.State)
	}
	return p, c, see
}

// ready turns an observation into one of a node that is back with a new boot.
func ready(o fencing.Observation) fencing.Observation {
	o.Node.Ready, o.Node.BootID = fencing.ReadyTrue, "boot-2"
	o.Lease = leaseAfterRenewal(o.Lease, o.Now)
	return o
}

func wantState(t *testing.T, c fencing.Case, s fencing.CaseState) {
	t.Helper()
	if c.State != s {
		t.Errorf("state %s, want %s; verdict %s (%s), hold %s", c.State, s, c.Verdict.Kind, c.Verdict.Message, c.Hold.Reason)
	}
}

func wantEqual(t *testing.T, got, want any) {
	t.Helper()
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
