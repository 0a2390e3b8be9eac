package memory

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestBulkAndSingleLookupsAgree checks that the results for all nodes equal the results for each node after random events. The
// former use a shortcut while all nodes are healthy.
func TestBulkAndSingleLookupsAgree(t *testing.T) {
	nodes := []string{"a", "b", "c"}
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		renewals, health := newRenewals(), newNodeHealth()
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		for range 300 {
			now = now.Add(time.Duration(rng.IntN(6)) * time.Second)
			applyRandomEvent(rng, nodes[rng.IntN(len(nodes))], now, renewals, health)
			health.Refresh(now, renewals)
			for _, node := range nodes {
				state, known := health.nodes[node]
				if all, one := state.late, renewals.Late(node, now); known && all != one {
					t.Fatalf("seed %d: %s: late is %t in the bulk lookup, but %t in the single lookup", seed, node, all, one)
				}
				if all, one := health.NeighbourStates()[node], health.NeighbourState(node); all != one {
					t.Fatalf("seed %d: %s: Standings returned %+v, but Standing returned %+v", seed, node, all, one)
				}
			}
		}
	}
}

func applyRandomEvent(rng *rand.Rand, node string, now time.Time, renewals *Renewals, health *NodeHealth) {
	lease := renewals.Get(node)
	switch rng.IntN(12) {
	case 0:
		renewals.Gone(node, rng.IntN(2) == 0)
	case 1:
		health.Remove(node)
	case 2, 3, 4:
		facts := fencing.NodeFacts{Name: node, Exists: true, Ready: fencing.ReadyTrue}
		facts.Taint.Present = rng.IntN(5) == 0
		health.Set(facts, "", "", now)
	case 5, 6: // without a renewal
		lease.Duration = time.Duration(rng.IntN(2)) * time.Hour
		renewals.Observe(node, lease, now)
	default:
		lease.Exists, lease.RenewedAt = true, now
		renewals.Observe(node, lease, now)
	}
}

// A standby has seen renewals that cannot be compared with the times in a case, because another leader's clock wrote those.
func TestRenewalsBeforeTheTermAreHidden(t *testing.T) {
	renewals := newRenewals()
	begin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	renewals.BeginTerm(begin.Add(25 * time.Second))
	for i := range 4 {
		at := begin.Add(time.Duration(i) * 10 * time.Second)
		renewals.Observe("a", fencing.LeaseFacts{Exists: true, RenewedAt: at}, at)
	}
	if sent := renewals.Get("a").Sent; sent[0].IsZero() || !sent[1].IsZero() {
		t.Errorf("one renewal was sent in the term, and Sent is %v", sent)
	}
}
