package fencing_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// watchedNode is a healthy node whose machine the power watch reads every 5 seconds.
type watchedNode struct {
	source fencing.Source
	record fencing.PathRecord
}

func newWatchedNode(isBMC bool) *watchedNode {
	n := &watchedNode{source: unresponsive(0).Sources[0]}
	n.source.BMC = isBMC
	return n
}

func watchingPolicy() fencing.Policy {
	p := policy()
	p.WatchEvery, p.SuspectAfter = fencing.BMCWatchEvery, time.Minute
	return p
}

func (n *watchedNode) observe(now float64) fencing.Observation {
	o := ready(unresponsive(now))
	o.Sources[0] = n.source
	o.Sources[0].Watched, o.Sources[0].Retry = n.record.Watched(), n.record.Retry
	return o
}

// add records a reading with the power state, or with the failure if there is one.
func (n *watchedNode) add(now float64, power fencing.PowerState, failure fencing.Failure) {
	r, o := reading(now, power), n.observe(now)
	if r.Failure = failure; r.Failed() {
		r.Power, r.Identity = fencing.Unknown, fencing.Identity{}
	}
	n.record = n.record.After(watchingPolicy(), n.source, r, o.Node, o.Lease)
}

func (n *watchedNode) decide(now float64) fencing.Decision {
	return fencing.Decide(watchingPolicy(), fencing.Case{}, n.observe(now))
}

// watch answers each reading of the power watch in the period with On or the failure, and returns their number.
func (n *watchedNode) watch(from, to float64, failure fencing.Failure) (readings int) {
	for now := from; now < to; now++ {
		if has(n.decide(now), fencing.ActionRead) {
			n.add(now, fencing.On, failure)
			readings++
		}
	}
	return readings
}

func TestPowerWatchBacksOffFromAFailingBMC(t *testing.T) {
	for _, kind := range []fencing.FailureKind{fencing.Unreachable, fencing.TimedOut, fencing.Busy, fencing.Malformed, fencing.Failed, fencing.Forbidden, fencing.NotFound} {
		t.Run(kind.String(), func(t *testing.T) {
			failure, bmc, cloud := fencing.Failure{Kind: kind}, newWatchedNode(true), newWatchedNode(false)
			wantEqual(t, bmc.watch(0, 301, failure), 61)
			wantEqual(t, bmc.watch(301, 901, failure), 10)
			wantEqual(t, bmc.watch(901, 1021, fencing.Failure{}), 13) // The first is the backed-off reading at second 960.
			wantEqual(t, bmc.watch(1021, 1321, failure) >= 60, true)
			wantEqual(t, cloud.watch(0, 900, failure), 180)
		})
	}
}

// The periodic check, or the case of a neighbour, may find the BMC working again. That ends its trouble, so the watch must not
// sleep for the rest of its minute.
func TestBackedOffWatchLooksForAnotherReadersSuccess(t *testing.T) {
	n := newWatchedNode(true)
	n.watch(0, 301, fencing.Failure{Kind: fencing.Failed})
	wakesAt := n.decide(301).NextAt
	n.add(301, fencing.On, fencing.Failure{})
	if wakesAt.After(at(306)) || !has(n.decide(306), fencing.ActionRead) {
		t.Errorf("got the next decision after %s, want a reading after 5s", wakesAt.Sub(at(301)))
	}
}

// Whatever the readings were, a BMC whose watch has backed off has trouble, and so needs the long proof window (S1).
func TestBackedOffWatchAlwaysHasTrouble(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	failures := []fencing.Failure{{Kind: fencing.Busy, Throttled: true}, {Kind: fencing.TimedOut}, {Kind: fencing.Failed}, {Kind: fencing.Unauthorized}, {}}
	backedOff := 0
	for range 2000 {
		n, now, kinds := newWatchedNode(true), 0.0, 1+random.IntN(len(failures))
		for range 12 {
			now += []float64{0.2, 5, 60, 300}[random.IntN(4)]
			n.add(now, []fencing.PowerState{fencing.On, fencing.Off, fencing.Unknown}[random.IntN(3)], failures[random.IntN(kinds)])
			if n.record.Watched().RetryAfter == 0 {
				continue
			}
			if backedOff++; n.record.TroubleAt.IsZero() {
				t.Fatalf("the watch has backed off without trouble: %+v", n.record)
			}
		}
	}
	if backedOff == 0 {
		t.Error("the watch never backed off")
	}
}
