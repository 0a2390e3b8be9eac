package fencing_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// sampleLookup describes a node with a database, a web server and an exhausted disruption budget.
func sampleLookup() *fencing.OwnerLookup {
	return &fencing.OwnerLookup{
		Owners:  []fencing.Owner{{Kind: "Deployment", Name: "a/web", Pods: 2}, {Kind: "StatefulSet", Name: "b/db", Pods: 1}},
		Budgets: []fencing.PDBRecord{{Name: "a/web", Pods: 2, Before: 1, Now: 1}, {Name: "b/db", Pods: 1}},
	}
}

func withLookup(o *fencing.Observation) { o.OwnerLookup = sampleLookup() }

// TestDisruptionIsRecorded checks that the disruption is recorded when the node becomes NotReady, and that it keeps the
// pods whose volumes are still attached.
func TestDisruptionIsRecorded(t *testing.T) {
	p := policy()
	early := decide(p, fencing.Case{}, 20, func(o *fencing.Observation) { o.Node.Ready = fencing.ReadyTrue; withLookup(o) })
	if !early.Case.Open() || !early.Case.Disruption.RecordedAt.IsZero() {
		t.Fatalf("while the node is Ready: got the state %s and %+v, want an open case without a record", early.Case.State, early.Case.Disruption)
	}
	c := decide(p, early.Case, 50, withLookup).Case
	want := fencing.Disruption{
		RecordedAt: at(50), Pods: fencing.Names{Total: 1, First: []string{"db-0"}}, Volumes: fencing.Names{Total: 1, First: []string{"vol-1"}},
		Owners: []fencing.Owner{{Kind: "StatefulSet", Name: "b/db", Pods: 1}, {Kind: "Deployment", Name: "a/web", Pods: 2}}, OwnersTotal: 2,
		Budgets: []fencing.PDBRecord{{Name: "b/db", Pods: 1}, {Name: "a/web", Pods: 2, Before: 1, Now: 1}}, BudgetsTotal: 2,
	}
	wantEqual(t, c.Disruption, want)
	later := decide(p, c, 60, func(o *fencing.Observation) {
		o.OwnerLookup = &fencing.OwnerLookup{Problem: "something else"}
		o.Workloads.Leaving = nil
		o.AllowedNow = map[string]int{"a/web": 0, "c/other": 5}
	}).Case
	want.Budgets[1].Now = 0
	wantEqual(t, later.Disruption, want)
}

func TestDisruptionFollowsTheWorkloads(t *testing.T) {
	p := policy()
	c := decide(p, fencing.Case{}, 50, withLookup).Case
	more := decide(p, c, 55, func(o *fencing.Observation) {
		o.Workloads.Leaving = []string{"db-0", "web-0"}
		o.OwnerLookup = &fencing.OwnerLookup{Owners: sampleLookup().Owners[:1], Budgets: []fencing.PDBRecord{{Name: "a/web", Pods: 3}}}
	}).Case.Disruption
	wantEqual(t, more.Pods.First, []string{"db-0", "web-0"})
	wantEqual(t, more.Owners, sampleLookup().Owners[:1])
	wantEqual(t, more.Budgets, []fencing.PDBRecord{{Name: "a/web", Pods: 3, Before: 1}})

	empty := func(o *fencing.Observation) { o.Workloads = fencing.Workloads{Known: true} }
	wantEqual(t, decide(p, c, 55, empty).Case.Disruption, fencing.Disruption{RecordedAt: at(50)})
	tainted := decide(p, c, 55, func(o *fencing.Observation) { empty(o); o.Node.Taint.Present = true })
	wantEqual(t, tainted.Case.Disruption, c.Disruption)
}

// TestDisruptionIsBounded checks that long lists are truncated, and that their totals are kept.
func TestDisruptionIsBounded(t *testing.T) {
	q, names := &fencing.OwnerLookup{}, []string{}
	for i := range 200 {
		name := fmt.Sprintf("ns/app-%03d", i)
		names = append(names, name)
		q.Owners = append(q.Owners, fencing.Owner{Kind: "Deployment", Name: name})
		q.Budgets = append(q.Budgets, fencing.PDBRecord{Name: name, Now: 200 - i})
	}
	q.Owners = append(q.Owners, fencing.Owner{Kind: "StatefulSet", Name: "z/db"})
	got := decide(policy(), fencing.Case{}, 50, func(o *fencing.Observation) {
		o.OwnerLookup, o.Workloads.Leaving, o.Workloads.Staying, o.Workloads.Attachments = q, names, names, names
	}).Case.Disruption
	for what, n := range map[string][2]int{
		"pods": {len(got.Pods.First), got.Pods.Total}, "staying": {len(got.Staying.First), got.Staying.Total},
		"volumes": {len(got.Volumes.First), got.Volumes.Total}, "budgets": {len(got.Budgets), got.BudgetsTotal}, "owners": {len(got.Owners), got.OwnersTotal - 1},
	} {
		if n != [2]int{fencing.MaxListed, 200} {
			t.Errorf("%s: %d kept of %d, want %d of 200", what, n[0], n[1], fencing.MaxListed)
		}
	}
	if got.Owners[0].Name != "z/db" || got.Budgets[0].Name != "ns/app-199" {
		t.Errorf("got %+v and %+v first, want the StatefulSet and the tightest budget", got.Owners[0], got.Budgets[0])
	}
}

// TestTaintEntryNamesWorkloads checks that the taint's timeline entry names the affected workloads, and any data that could
// not be read.
func TestTaintEntryNamesWorkloads(t *testing.T) {
	p, c, _ := tainting(t)
	for problem, wants := range map[string][]string{
		"":                        {"owners: StatefulSet b/db, Deployment a/web", "exhausted disruption budgets: b/db (allowed 0 before)"},
		"budgets: not allowed to": {"budgets: not allowed to"},
	} {
		d := decide(p, c, 51, func(o *fencing.Observation) {
			o.OwnerLookup = sampleLookup()
			o.OwnerLookup.Problem = problem
			o.Node.Taint = fencing.TaintFacts{Present: true, Case: c.Name, BootID: "boot-1"}
		})
		last := d.Entries[len(d.Entries)-1]
		for _, text := range wants {
			if last.Reason != fencing.ReasonTaintApplied || !strings.Contains(last.Message, text) {
				t.Errorf("%s lacks %q: %s", last.Reason, text, last.Message)
			}
		}
	}
}

// TestDrainWaits checks that a drain that a disruption budget blocks raises one alert, even if it is blocked again.
// The record is cleared once the node's pods have left.
func TestDrainWaits(t *testing.T) {
	p := policy()
	c := decide(p, fencing.Case{}, 50, withLookup).Case
	drain := fencing.Drain{Node: "node-2", Budget: "b/db", Pods: 1}
	waits := func(o *fencing.Observation) {
		o.AllowedNow = map[string]int{"b/db": 0}
		o.Drains = []fencing.Drain{drain}
	}
	proceeds := func(o *fencing.Observation) { o.AllowedNow = map[string]int{"b/db": 1} }
	left := func(o *fencing.Observation) { waits(o); o.Workloads.Leaving = nil }
	for i, step := range []struct {
		seen   func(*fencing.Observation)
		kept   []fencing.Drain
		alerts bool
	}{
		{waits, []fencing.Drain{drain}, true},
		{func(*fencing.Observation) {}, []fencing.Drain{drain}, false}, // the budgets could not be read
		{proceeds, nil, false},
		{waits, []fencing.Drain{drain}, false},
		{left, nil, false},
	} {
		d := decide(p, c, 52+float64(i), step.seen)
		c = d.Case
		wantEqual(t, c.Disruption.Drains, step.kept)
		var messages []string
		for _, a := range d.Actions {
			if a.Kind == fencing.ActionAlert && a.Alert.Reason == fencing.ReasonDrainWaits {
				messages = append(messages, a.Alert.Message)
			}
		}
		if step.alerts != (len(messages) == 1) || step.alerts && !strings.Contains(messages[0], "node-2 for b/db") {
			t.Errorf("step %d: got the alerts %q, want one for node-2: %t", i, messages, step.alerts)
		}
	}
}

// TestStuckNamesTheGate checks that the hold for stuck workloads names the feature gate if that gate may be disabled.
func TestStuckNamesTheGate(t *testing.T) {
	p, c, _ := tainting(t)
	for _, mayBeOff := range []bool{false, true} {
		stuck := c
		for _, at := range []float64{51, 51 + p.MaxWait.Seconds()} {
			stuck = decide(p, stuck, at, func(o *fencing.Observation) {
				o.Node.Taint = fencing.TaintFacts{Present: true, Case: c.Name, BootID: "boot-1"}
				o.TaintGateMayBeOff = mayBeOff
			}).Case
		}
		if h := stuck.Hold; h.Reason != fencing.ReasonWorkloadsStuck || strings.Contains(h.Message, "NodeOutOfServiceVolumeDetach") != mayBeOff {
			t.Errorf("the gate may be off: %t; held for %s: %s; want WorkloadsStuck, naming the gate only if it may be off", mayBeOff, h.Reason, h.Message)
		}
	}
}

// TestSharedAlert checks that cases share one alert while three nodes are unresponsive. A remaining case gets its own
// alert only a minute later, because the cases of an outage close one after another (S14).
func TestSharedAlert(t *testing.T) {
	p, c := policy(), fencing.Case{}
	alone := 0.0
	for now := 15.0; now <= 300; now += 5 {
		r := reading(now-0.1, fencing.Unknown)
		r.Failure = fencing.Failure{Kind: fencing.Unreachable, Message: "no route to host"}
		d := decide(p, c, now, func(o *fencing.Observation) {
			o.Sources[0].Reading = &r
			if now < 200 {
				o.Cluster.NotReady = 3
			}
		})
		c = d.Case
		if has(d, fencing.ActionAlert) && alone == 0 {
			alone = now
		}
		if want := now < 260; c.Held() && c.Hold.Shared != want {
			t.Fatalf("second %g: Hold.Shared = %t, want %t", now, c.Hold.Shared, want)
		}
	}
	if alone != 260 {
		t.Errorf("got the case's own alert at second %g, want 260; held for %q", alone, c.Hold.Reason)
	}
}
