package memory

import (
	"reflect"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// keptBeyondTheCase has an entry for each field of PathHistory that PathState keeps once the case is closed or deleted.
var keptBeyondTheCase = map[string]struct {
	// inState is the field of PathState that keeps it.
	inState string
	// cause gives the field a value in the first case.
	cause func(*failingNode)
	// resume makes the next case use the value. It returns what that case has, and what it should have.
	resume func(n *failingNode, first fencing.PathHistory) (got, want any)
}{
	"Refusals": {"Refusals", func(n *failingNode) { n.fail(fencing.Unauthorized); n.fail(fencing.Unauthorized) },
		func(n *failingNode, first fencing.PathHistory) (got, want any) {
			n.fail(fencing.Unauthorized)
			return n.history().Refusals, first.Refusals + 1
		}},
	"OffSince":          {"OffSince", (*failingNode).readOff, contradictEarlierOff},
	"OffBootID":         {"BootID", (*failingNode).readOff, contradictEarlierOff},
	"ContradictedSince": {"ContradictedSince", func(n *failingNode) { n.readOff(); n.sendHeartbeats(); n.decide(nil) }, contradictEarlierOff},
	"TroubleAt": {"TroubleAt", func(n *failingNode) { n.fail(fencing.Unreachable) },
		func(n *failingNode, first fencing.PathHistory) (got, want any) {
			n.readOff()
			return n.history().TroubleAt, first.TroubleAt
		}},
	"Retry": {"Retry", func(n *failingNode) { n.read(fencing.Reading{Power: fencing.On}); n.fail(fencing.TimedOut) },
		func(n *failingNode, first fencing.PathHistory) (got, want any) {
			n.decide(nil)
			return n.history().Retry, first.Retry
		}},
	"AwaitsChassis": {"HasChassis", func(n *failingNode) {
		n.read(fencing.Reading{Power: fencing.On, Hints: fencing.Hints{ChassisPowered: true}})
	},
		func(n *failingNode, _ fencing.PathHistory) (got, want any) {
			n.fail(fencing.Unreachable)
			return n.history().AwaitsChassis, true
		}},
	"ChassisAlwaysOn": {"ChassisAlwaysOn", (*failingNode).returnWithChassisAlwaysOn,
		func(n *failingNode, _ fencing.PathHistory) (got, want any) {
			n.read(fencing.Reading{Power: fencing.Off, Hints: fencing.Hints{ChassisOn: true, Conflict: "the chassis reports On"}})
			return n.history().Streak.Count, 1 // The chassis has lost its veto.
		}},
}

// contradictEarlierOff lets heartbeats of the same boot contradict the first case's Off, which the next case has never read.
func contradictEarlierOff(n *failingNode, first fencing.PathHistory) (got, want any) {
	if first.ContradictedSince.IsZero() {
		n.sendHeartbeats()
	} else {
		n.o.Node.BootID = "boot-2" // The heartbeats say nothing about this boot, so only the record has the contradiction.
	}
	n.o.Now = n.o.Now.Add(time.Minute)
	n.decide(nil)
	return n.history().ContradictedSince, first.OffSince
}

// lostWithTheCase says why the next case can do without each other field of PathHistory.
var lostWithTheCase = map[string]string{
	"Provider":       "it comes from the configuration",
	"Path":           "it comes from the configuration",
	"Streak":         "the proof starts again",
	"Readings":       "the proof starts again",
	"FirstOffAt":     "without it, the window is not shortened",
	"UpSince":        "without it, the window is not shortened",
	"WatchedRenewal": "without it, the window is not shortened",
	"ChassisOnSince": "without it, the chassis keeps its veto",
	"ConflictSince":  "a chassis that can be read contradicts again, and HasChassis covers one that cannot",
	"DoubtfulReset":  "without it, the restart of a BMC can pass for that of its machine, which affects alerts but no proof",
	"LateRenewal":    "the controller does not use it",
}

// TestPathHistoryOutlivesItsCase makes a new fact about a path outlive its case, unless someone says why it need not. Each kept
// value must reach the PathState, and from there the next case. TestRoundTrip checks that the case itself is stored.
func TestPathHistoryOutlivesItsCase(t *testing.T) {
	fields := reflect.VisibleFields(reflect.TypeFor[fencing.PathHistory]())
	if listed := len(keptBeyondTheCase) + len(lostWithTheCase); listed != len(fields) {
		t.Errorf("got %d listed fields, want the %d of PathHistory", listed, len(fields))
	}
	for _, field := range fields {
		if lostWithTheCase[field.Name] != "" {
			continue
		}
		t.Run(field.Name, func(t *testing.T) {
			kept, listed := keptBeyondTheCase[field.Name]
			if !listed {
				t.Fatal("the field is lost with its case; keep it in PathState, or list it in lostWithTheCase")
			}
			n := newFailingNode()
			kept.cause(n)
			first := n.history()
			inCase := reflect.ValueOf(first).FieldByName(field.Name)
			inState := reflect.ValueOf(n.paths.Of(n.o.Node.Name, n.source)).FieldByName(kept.inState)
			differs := inCase.Type() == inState.Type() && !inCase.Equal(inState) // A flag may be kept as a time.
			if inCase.IsZero() || inState.IsZero() || differs {
				t.Fatalf("got %v in the case and %v in PathState.%s, want the same value in both", inCase, inState, kept.inState)
			}
			n.kase = fencing.Case{}
			if got, want := kept.resume(n, first); got != want {
				t.Errorf("got %v in the next case, want %v", got, want)
			}
		})
	}
}

// failingNode passes the readings of an unresponsive node to its case and to the record of its path, as the controller does.
type failingNode struct {
	policy fencing.Policy
	source fencing.Source
	o      fencing.Observation
	kase   fencing.Case
	paths  *PathRecords
}

func newFailingNode() *failingNode {
	n := &failingNode{
		policy: fencing.DefaultPolicy(),
		source: fencing.Source{Provider: "bmcs", Expected: fencing.Expectation{Identity: fencing.Identity{UUID: "4c4c4544-0035-3410-8050-c6c04f314733"}}},
		o: fencing.Observation{
			Now:       time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC),
			Node:      fencing.NodeFacts{Name: "node-1", Exists: true, UID: "1", Ready: fencing.ReadyUnknown, BootID: "boot-1"},
			Workloads: fencing.Workloads{Known: true},
			Cluster:   fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 10, NotReady: 1}},
		},
		paths: newPathRecords(func(string) map[string]PathState { return map[string]PathState{} }),
	}
	n.sendHeartbeats()
	n.o.Now = n.o.Now.Add(time.Minute)
	return n
}

// sendHeartbeats renews the Lease often enough to show that the boot is running, although the node is not Ready.
func (n *failingNode) sendHeartbeats() {
	for range len(n.o.Lease.Sent) {
		n.o.Now = n.o.Now.Add(10 * time.Second)
		n.o.Lease = n.o.Lease.Next(fencing.LeaseFacts{Exists: true, RenewedAt: n.o.Now}, n.o.Now)
	}
}

func (n *failingNode) readOff() { n.read(fencing.Reading{Power: fencing.Off}) }

func (n *failingNode) fail(kind fencing.FailureKind) {
	n.read(fencing.Reading{Failure: fencing.Failure{Kind: kind, Message: "no reading"}})
}

func (n *failingNode) read(r fencing.Reading) {
	r.Provider = n.source.Provider
	r.Identity = n.source.Expected.Identity
	r.AskedAt = n.o.Now.Add(time.Second)
	r.AnsweredAt = r.AskedAt.Add(100 * time.Millisecond)
	n.o.Now = r.AnsweredAt
	n.paths.Update(n.o.Node.Name, n.source, func(s *PathState) { s.PathRecord = s.After(n.policy, n.source, r, n.o.Node, n.o.Lease) })
	n.decide(&r)
}

func (n *failingNode) decide(r *fencing.Reading) {
	n.o.Sources = []fencing.Source{n.source}
	n.o.Sources[0].Reading = r
	n.paths.AddTo(&n.o)
	d := fencing.Decide(n.policy, n.kase, n.o)
	n.kase = d.Case
	n.paths.Resume(d.Case)
	n.paths.SetChassisAlwaysOn(n.o.Node.Name, d.ChassisAlwaysOn, n.o.Now)
}

// returnWithChassisAlwaysOn closes, after a reboot, a case that has found that the chassis always reports On. The node then fails again.
func (n *failingNode) returnWithChassisAlwaysOn() {
	n.read(fencing.Reading{Power: fencing.On})
	n.kase.History(n.source.Provider).ChassisAlwaysOn = true
	n.o.Node.Ready = fencing.ReadyTrue
	n.o.Node.BootID = "boot-2"
	n.sendHeartbeats()
	n.decide(nil)
	n.o.Node.Ready = fencing.ReadyUnknown
	n.o.Now = n.o.Now.Add(time.Minute)
}

// history returns the case's history of the path, which is empty if the case has none.
func (n *failingNode) history() fencing.PathHistory {
	if history := n.kase.History(n.source.Provider); history != nil {
		return *history
	}
	return fencing.PathHistory{}
}
