package simulation

import (
	"testing"
	"time"
)

// delayReplacements keeps the pods that replace evicted replicas from starting before the given time, so that an evicted replica
// wins the next election.
func (p *product) delayReplacements(until time.Time) {
	p.observers = append(p.observers, func() {
		for _, r := range p.replicaPods[2:] {
			r.restartsAt = until
		}
	})
}

func (p *product) expectNoOwnNodeAlert() {
	p.t.Helper()
	if got := p.alertmanager.withReason("OwnNode"); len(got) > 0 {
		p.t.Errorf("got %s, want no such page while another replica is running", got)
	}
}

// The leader's kubelet stops, so it yields to the standby and is evicted. Then the new leader's machine loses power.
func TestEvictedLeaderMakesWayAgain(t *testing.T) {
	delays := map[string]time.Duration{"after 80 s": 80 * time.Second, "after 100 s": 100 * time.Second}
	eachOf(t, site{platform: onIPMI, size: 5, leaderFails: true}, delays, func(p *product, delay time.Duration) {
		p.delayReplacements(time.Now().Add(delay + 38*time.Second))
		p.stopKubelet()
		p.run(delay)
		const limit = 3 * time.Minute // The new replica has not watched this BMC, so it needs the long window.
		if took := p.timeFailover(p.leaderNode(), 5*time.Minute); took > limit {
			p.t.Errorf("got a failover after %s, want at most %s", took.Round(time.Second), limit)
		}
		p.run(time.Minute)
		p.expectNoOwnNodeAlert()
	})
}

// The leader releases its Lease, and the replica on the unresponsive node wins it before the leader's replacement has started.
// The node's case is overdue for a page by then.
func TestReplicaOnAnUnresponsiveNodeMakesWayAfterARestart(t *testing.T) {
	t.Parallel()
	for name, order := range map[string][2]string{"former leader": {"node-1", "node-2"}, "standby": {"node-2", "node-1"}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				replicas := map[string]*process{}
				for _, node := range order {
					replicas[node] = w.startOn(node)
					w.run(20 * time.Second)
				}
				w.hang("node-1")
				w.run(3 * time.Minute)
				replicas["node-2"].cancel()
				w.run(4 * time.Second)
				next := w.startOn("node-3")
				w.run(time.Minute)
				if got := w.eventsOf("Node", "node-1", "OwnNode"); len(got) > 0 || w.holder() != next.name {
					t.Errorf("got the leader %s and the Events %+v, want %s and none", w.holder(), got, next.name)
				}
			})
		})
	}
}

func TestReplicasOnUnresponsiveNodesStopYieldingToEachOther(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig + "budget: {maxUnhealthy: 90%}\n"
		w.startOn("node-1")
		w.startOn("node-2")
		w.run(30 * time.Second)
		w.hang("node-1")
		w.hang("node-2")
		w.await(3*time.Minute, "reported", func() bool {
			return len(w.eventsOf("Node", "node-1", "OwnNode"))+len(w.eventsOf("Node", "node-2", "OwnNode")) > 0
		})
	})
}
