package fencing_test

import (
	"fmt"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// A machine has lost power. The caller observes, decides and stores the case, until Decide asks for the taint.
func ExampleDecide() {
	start := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	lastHeartbeat := start.Add(-50 * time.Second)
	machine := fencing.Identity{UUID: "4c4c4544-0042-3510-8052-b4c04f4b4d31"}
	observe := func(now time.Time) fencing.Observation {
		return fencing.Observation{
			Now:       now,
			Node:      fencing.NodeFacts{Name: "node-1", Exists: true, UID: "1", BootID: "boot-1", Ready: fencing.ReadyUnknown, NotReadySeenAt: start},
			Lease:     fencing.LeaseFacts{Exists: true, RenewedAt: lastHeartbeat, SeenAt: lastHeartbeat},
			Workloads: fencing.Workloads{Known: true, Leaving: []string{"shop/db-0"}},
			Cluster:   fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 10, NotReady: 1}},
			Sources: []fencing.Source{{
				Provider: "bmc",
				Expected: fencing.Expectation{Identity: machine},
				// A controller queries its driver whenever a decision contains ActionRead.
				Reading: &fencing.Reading{Provider: "bmc", AskedAt: now, AnsweredAt: now, Power: fencing.Off, Identity: machine},
			}},
		}
	}

	policy := fencing.DefaultPolicy()
	var stored fencing.Case
	for elapsed := time.Duration(0); elapsed < time.Minute; elapsed += 10 * time.Second {
		now := start.Add(elapsed)
		decision := fencing.Decide(policy, stored, observe(now))
		stored = decision.Case // Store the case before you act on the decision.
		fmt.Println(elapsed, stored.Verdict.Reason)
		for _, action := range decision.Actions {
			if action.Kind == fencing.ActionTaint {
				violations := fencing.Check(policy, stored, observe(now), action.Kind)
				fmt.Println("taint the node; violations:", violations)
				return
			}
		}
	}
	// Output:
	// 0s OffNotProved
	// 10s OffNotProved
	// 20s OffNotProved
	// 30s ProvedOff
	// taint the node; violations: []
}
