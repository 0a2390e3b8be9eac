package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// A storm raises one repeating alert, and one notice when it ends. A machine that still hangs after the cooldown
// is powered off (S6, S14).
func TestStormIsOneAlert(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		w.addNodes(10)
		for _, n := range w.nodes[:5] {
			w.label(n, "topology.kubernetes.io/zone", "a")
		}
		p := w.start()
		w.run(30 * time.Second)
		w.hangAll(w.nodes[:6])
		w.run(7 * time.Minute)
		for _, n := range w.nodes[:6] {
			if w.heldFor(n) != string(fencing.ReasonStorm) {
				t.Errorf("%s: got the hold %q, want Storm", n, w.heldFor(n))
			}
			for _, e := range w.eventsOf("Node", n, string(fencing.ReasonStorm)) {
				if e.severity != corev1.EventTypeNormal {
					t.Errorf("got a warning for %s, want only the storm alert: %+v", n, e)
				}
			}
		}
		events := w.stormEvents(fencing.ReasonStorm)
		if len(events) != 2 || events[1].at.Sub(events[0].at) < 5*time.Minute {
			t.Fatalf("got %d storm alerts, want 2, 5 minutes apart: %+v", len(events), events)
		}
		if !strings.Contains(events[1].message, "6 of 10 nodes are unresponsive, by topology.kubernetes.io/zone: a 5 of 5") || !strings.HasSuffix(events[1].message, fencing.ReasonStorm.RemedyWhenHealthy("")) {
			t.Errorf("got the alert %q, want the counts by zone, and a remedy without confirm-off, because the machines are on", events[1].message)
		}
		if n := p.metric("nodefence_alerts_total", "reason", string(fencing.ReasonStorm)); n != 2 || w.logged("ALERT: ") != 2 {
			t.Errorf("got %v alerts in the metrics and %d in the log, want 2 of each", n, w.logged("ALERT: "))
		}
		for _, n := range w.nodes[1:6] {
			w.boot(n)
		}
		w.run(295 * time.Second)
		if n := w.machine("node-1").timesPoweredOff(); n != 0 || w.heldFor("node-1") != string(fencing.ReasonStorm) {
			t.Errorf("got %d power-offs and the hold %q during the cooldown, want none and Storm", n, w.heldFor("node-1"))
		}
		w.await(15*time.Second, "powered off after the cooldown", func() bool { return w.machine("node-1").timesPoweredOff() == 1 })
		w.run(2 * time.Second)
		if n := len(w.stormEvents(fencing.ReasonStormOver)); n != 1 {
			t.Errorf("got %d StormOver Events, want 1", n)
		}
	})
}

// A leader that takes over during a storm's cooldown does not act, although it has not seen the storm (S6, S9).
func TestNewLeaderDuringAStormCooldown(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		first := w.start()
		w.run(30 * time.Second)
		w.hangAll(w.nodes)
		w.run(2 * time.Minute)
		w.boot("node-2")
		w.boot("node-3")
		w.run(2 * time.Minute)
		first.kill()
		w.start()
		w.run(5 * time.Minute)
		if w.taints != 0 {
			t.Errorf("got %d taints, want none: %s", w.taints, w.describe())
		}
		w.await(time.Minute, "tainted after the cooldown", func() bool { return w.tainted("node-1") })
		w.start()
		if n := len(w.stormEvents(fencing.ReasonStormOver)); n != 1 {
			t.Errorf("got %d StormOver Events, want 1", n)
		}
	})
}

// The other nodes are Ready but send no heartbeats, so they are cut off or the watch is stale (S6).
func TestNoHeartbeatsIsAStorm(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.nodeControllerDown = true
		for _, n := range w.nodes {
			w.hang(n)
		}
		w.crash("node-1")
		w.changeNode("node-1", func(n *corev1.Node) { setReady(n, corev1.ConditionUnknown) })
		w.run(3 * time.Minute)
		if w.taints != 0 || w.heldFor("node-1") != string(fencing.ReasonStorm) {
			t.Errorf("got %d taints and the hold %q, want none and Storm", w.taints, w.heldFor("node-1"))
		}
	})
}

// After a lost connection, the leader waits only until it can know which nodes are unresponsive, and not for the whole
// cooldown (S6).
func TestConnectionRegained(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = largeBudgetConfig
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.run(35 * time.Second)
		w.intercept(func(c call) error {
			if c.resource == "machine" {
				return nil
			}
			return errNoNetwork
		})
		w.run(14 * time.Second)
		w.intercept(nil)
		w.run(25 * time.Second)
		if w.taints != 0 {
			t.Errorf("got %d taints, want none", w.taints)
		}
		w.await(15*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		w.run(5 * time.Second)
		if a, b := len(w.stormEvents(fencing.ReasonStorm)), len(w.stormEvents(fencing.ReasonStormOver)); a+b != 0 {
			t.Errorf("got %d Storm and %d StormOver alerts, want none", a, b)
		}
	})
}

// An upgrade reboots two drained nodes of a zone of three, and then evicts the leader's pod. Drained nodes do not count (S6).
func TestLeaderChangeDuringAnUpgradeIsNoStorm(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.addDomains(9, 3, corev1.LabelTopologyZone)
		w.discardCalls = true
		leader := w.startSettled()
		standby := w.startSettled()
		for _, n := range w.nodes[:2] {
			w.drain(n)
			w.reset(n, 4*time.Minute)
		}
		w.run(2 * time.Minute)
		if len(w.stormEvents(fencing.ReasonStorm)) > 0 {
			w.t.Fatal("got a storm before the change of leader, want none")
		}
		_ = leader.stop()
		w.expectNoStormFor(standby, 8*time.Minute)
	})
}

// Karpenter taints a node instead of cordoning it. It removes two empty nodes of a zone of three, whose instances take a
// minute to terminate.
func TestScaleDownIsNoStorm(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.addDomains(12, 3, corev1.LabelTopologyZone)
		w.discardCalls = true
		p := w.startSettled()
		for _, n := range w.nodes[:2] {
			w.taintNode(n, "karpenter.sh/disrupted")
			w.deletePods(n)
			w.deleteAttachments(n)
			w.hang(n)
			w.machine(n).set(func(m *machine) { m.power = fencing.PoweringOff })
			w.scheduleIn(time.Minute, func() { w.crash(n); w.remove(nodesResource, "", n) })
		}
		w.expectNoStormFor(p, 8*time.Minute)
	})
}

// In Observe mode, the machines stay untainted, so the new leader has to repeat their proofs.
func TestLeaderChangeAfterPowerLossesIsNoStorm(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"Observe", "Confirm"} {
		withShippedSettings(t, mode, func(w *world) {
			w.addDomains(6, 3, corev1.LabelTopologyZone)
			leader := w.startSettled()
			standby := w.startSettled()
			for _, n := range w.nodes[:2] {
				w.crash(n)
				w.run(3 * time.Minute)
			}
			leader.kill()
			w.expectNoStormFor(standby, 2*time.Minute)
		})
	}
}

func TestDrainedNodesOutsideAllGroupsAreNoStorm(t *testing.T) {
	t.Parallel()
	withConfig(t, baseConfig, func(w *world) {
		p := w.startSettled()
		for _, n := range w.nodes[:2] {
			w.label(n, poolLabel, "other")
			w.drain(n)
			w.hang(n)
		}
		w.expectNoStormFor(p, 2*time.Minute)
	})
}

// An autoscaler also taints nodes that have lost their network, but cannot empty them.
func TestUnfinishedDrainsAreAStorm(t *testing.T) {
	t.Parallel()
	withConfig(t, baseConfig, func(w *world) {
		p := w.startSettled()
		for _, n := range w.nodes[:2] {
			w.hang(n)
			w.taintNode(n, "karpenter.sh/disrupted")
			w.terminate(n)
		}
		w.await(time.Minute, "a storm", func() bool { return p.metric("nodefence_storm") == 1 })
	})
}

// A failed switch cuts off a running rack, with or without its BMCs. No machine is powered off within 10 minutes,
// and one alert covers all nodes.
func TestPartitionedRackIsNotPoweredOff(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		nodes, size, partitioned int
		label                    string
		bmcsDown, leaderChanges  bool
	}{
		"a rack of 20 of 100":             {100, 20, 20, rackLabel, false, false},
		"three of ten, in no domain":      {10, 0, 3, "", false, false},
		"a part of a zone":                {30, 15, 6, zoneLabel, false, false},
		"a rack with its BMCs":            {40, 10, 10, rackLabel, true, false},
		"a rack, with a change of leader": {40, 10, 10, rackLabel, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = fenceConfig
				if k.label == rackLabel {
					w.config += rackBudget
				}
				w.addDomains(k.nodes, k.size, k.label)
				w.discardCalls = true
				p := w.start()
				w.run(40 * time.Second)
				begin, partitioned := time.Now(), w.nodes[:k.partitioned]
				w.hangAll(partitioned)
				if k.bmcsDown {
					w.disconnectBMCs(partitioned...)
				}
				w.run(4 * time.Minute)
				if k.leaderChanges {
					p.kill()
					w.start()
				}
				w.run(330 * time.Second)
				for _, node := range partitioned {
					if n := w.machine(node).timesPoweredOff(); n > 0 || w.tainted(node) {
						t.Errorf("%s: got %d power-offs and tainted %t, want neither", node, n, w.tainted(node))
					}
				}
				events := w.stormEvents(fencing.ReasonStorm)
				if len(events) == 0 || len(events) > 3 { // The alert repeats after 5 minutes, and under a new leader.
					t.Errorf("got %d storm alerts, want 1 to 3: %v", len(events), events)
				}
				for _, e := range w.warningsOfNodes(begin) {
					t.Errorf("got a warning for %s, want only the storm alert: %s: %s", e.name, e.reason, e.message)
				}
				for _, node := range partitioned {
					w.kubelets[node].running = true
					w.machine(node).set(func(m *machine) { m.failure = fencing.Failure{} })
				}
				w.run(7 * time.Minute)
				if n := len(w.stormEvents(fencing.ReasonStormOver)); n != 1 {
					t.Errorf("got %d StormOver Events, want 1", n)
				}
			})
		})
	}
}
