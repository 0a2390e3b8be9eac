package simulation

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

func TestPowerOnAgain(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = powerOnConfig
		w.start()
		w.runIncident(func(w *world) { w.hang("node-1") })
		w.checkIncident(1)
		if n := w.machine("node-1").timesPoweredOn(); n != 1 {
			t.Errorf("got %d power-ons, want 1: %s", n, w.describe())
		}
		if n := w.processes[0].metric("nodefence_power_ons_total", "provider", "bmcs", "outcome", "Accepted"); n != 1 {
			t.Errorf("got %v power-ons in the metrics, want 1", n)
		}
	})
}

// The next leader knows only the stored readings, so they must show that the machine was not long unread (S5).
func TestPowerOnFollowsAShortTimeWithoutALeader(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]time.Duration{"early": 70 * time.Second, "late": 115 * time.Second}, func(w *world, after time.Duration) {
		w.config, w.keepPods = powerOnConfig, true
		leader := w.startSettled()
		w.hang("node-1")
		w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(after)
		leader.kill()
		w.run(80 * time.Second)
		w.keepPods = false
		w.start()
		w.await(3*time.Minute, "powered on", func() bool { return w.machine("node-1").timesPoweredOn() == 1 })
	})
}

// The final safety check prevents a power-on after a change that the caches do not show yet (S4).
func TestFinalCheckBeforeThePowerOn(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*world){
		"a pod is back":     func(w *world) { w.addWorkload("node-1") },
		"claimed by others": func(w *world) { w.claimLease("node-1", time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = powerOnConfig
				w.start()
				w.run(30 * time.Second)
				changed := false
				w.interceptResponses(func(c call) error {
					// This runs after the intent was stored, and before the final safety check.
					if fc := w.newestCase("node-1"); !changed && c.verb == "update" && fc != nil && fc.Status.PowerOn != nil {
						changed = true
						change(w)
					}
					return nil
				})
				w.keepPods = false
				w.hang("node-1")
				w.await(4*time.Minute, "intended", func() bool { return w.newestCase("node-1") != nil && w.newestCase("node-1").Status.PowerOn != nil })
				w.run(5 * time.Second)
				if n := w.machine("node-1").timesPoweredOn(); n != 0 {
					t.Errorf("got %d power-ons, want none: %s", n, w.describe())
				}
				if w.processes[0].metric("nodefence_last_look_refusals_total", "action", "PowerOn") == 0 {
					t.Error("got no refusal by the final safety check, want one")
				}
			})
		})
	}
}

// A machine that nodefence did not power off is not powered on.
func TestPowerOnIsNotOurs(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = powerOnConfig
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(4*time.Minute, "evacuated", func() bool {
			fc := w.newestCase("node-1")
			return fc != nil && fc.Status.Taint != nil && fc.Status.Taint.EvacuatedAt != nil
		})
		w.run(10 * time.Minute)
		if n := w.machine("node-1").timesPoweredOn(); n != 0 || w.machine("node-1").state() != fencing.Off {
			t.Errorf("got %d power-ons, want none: %s", n, w.describe())
		}
	})
}

// warnings returns the reason and message of each warning Event on a Node.
func (w *world) warnings() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []string
	for _, e := range w.events {
		if e.kind == "Node" && e.severity == corev1.EventTypeWarning {
			all = append(all, e.reason+": "+e.message)
		}
	}
	return all
}

// After a partition, a kubelet may report Ready up to 10 s before it renews its Lease. That is not reported as a control
// plane fault.
func TestBackWithOldLease(t *testing.T) {
	t.Parallel()
	for _, lag := range []time.Duration{0, 5 * time.Second, 9 * time.Second} {
		t.Run(fmt.Sprint(lag), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.discardCalls = true
				w.start()
				w.run(30 * time.Second)
				w.hang("node-1")
				w.run(5 * time.Minute)
				before := len(w.warnings())
				k := w.kubelets["node-1"]
				k.running, k.renewed = true, time.Now().Add(lag-leasePeriod)
				w.changeNode("node-1", func(n *corev1.Node) { setReady(n, corev1.ConditionTrue) })
				w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
				if got := w.warnings()[before:]; len(got) > 0 {
					t.Errorf("got the warnings %q, want none", got)
				}
			})
		})
	}
}

// Heartbeats resume a few seconds before the node is Ready, and before a power-off is due. There is no warning.
func TestBackBeforeReady(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.discardCalls, w.config = true, fenceConfig
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(75 * time.Second)
		w.renewLease("node-1", time.Now())
		w.run(5 * time.Second)
		w.kubelets["node-1"].running = true
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if got := w.warnings(); len(got) > 0 {
			t.Errorf("got the warnings %q, want none", got)
		}
	})
}

// An autoscaler drains a node, terminates its machine and deletes the Node. There is no warning.
func TestScaledIn(t *testing.T) {
	t.Parallel()
	for _, late := range []time.Duration{5 * time.Second, time.Minute} {
		t.Run(late.String(), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.discardCalls, w.config = true, fenceConfig
				w.start()
				w.run(30 * time.Second)
				w.taintNode("node-1", "ToBeDeletedByClusterAutoscaler")
				w.changeNode("node-1", func(n *corev1.Node) { n.Spec.Unschedulable = true })
				w.deletePods("node-1")
				w.deleteAttachments("node-1")
				w.run(20 * time.Second)
				w.hang("node-1")
				w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.NotFound, Message: "no such instance"} })
				w.await(2*time.Minute, "NotReady", func() bool { return ready(w.node("node-1")) == corev1.ConditionUnknown })
				w.run(late)
				w.remove(nodesResource, "", "node-1")
				w.run(10 * time.Minute)
				if got := w.warnings(); len(got) > 0 {
					t.Errorf("got the warnings %q, want none", got)
				}
			})
		})
	}
}

// A returning node may post its new boot ID before its first heartbeat arrives. Evidence from before that boot must not be
// taken for a new failure, or the node's recovery would then look like a refuted proof.
func TestOldEvidenceDoesNotProveTheNewBootOff(t *testing.T) {
	t.Parallel()
	for name, prove := range map[string]func(*world){
		"manual confirmation": func(w *world) {
			w.crashWithBMC("node-1")
			w.run(2 * time.Minute)
			w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1"})
		},
		"readings": func(w *world) { w.keepPods = true; w.crash("node-1") },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.start()
				w.run(30 * time.Second)
				prove(w)
				w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				w.run(11 * time.Second)
				w.changeNode("node-1", func(n *corev1.Node) {
					setReady(n, corev1.ConditionFalse)
					n.Status.NodeInfo.BootID = bootID("node-1", 2)
				})
				w.nodeControllerDown = true
				w.run(2 * time.Second)
				w.keepPods = false
				w.boot("node-1")
				w.await(2*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
				if w.pages("node-1") > 0 {
					t.Errorf("got a critical alert, want none\n%s", w.describe())
				}
			})
		})
	}
}

// The network plugin does not tolerate the taint, so a returning node stays NotReady. The taint must still be
// removed.
func TestTaintThatBlocksNetworkPodsIsRemoved(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		lost  int
		after func(w *world, p *process) // Runs once the power has returned.
	}{
		"one node": {1, func(*world, *process) {}},
		"a zone":   {4, func(*world, *process) {}},
		"one node, and the leader changes": {1, func(w *world, p *process) {
			w.run(15 * time.Second)
			p.kill()
			w.start()
		}},
		"one node that boots twice": {1, func(w *world, _ *process) {
			w.run(15 * time.Second)
			w.crash("node-1")
			w.run(2 * time.Minute)
			w.boot("node-1")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.addDomains(12, 4, zoneLabel)
				l := w.followLosses()
				follow := w.everySecond
				w.everySecond = func() {
					follow()
					for _, node := range w.nodes {
						w.kubelets[node].notReady = w.kubelets[node].boots > 1 && w.tainted(node)
					}
				}
				p := w.start()
				w.run(40 * time.Second)
				lost := w.nodes[:k.lost]
				l.cutPower(0, lost...)
				l.check(domainFailoverBound)
				w.run(5 * time.Minute)
				for _, node := range lost {
					w.boot(node)
				}
				k.after(w, p)
				w.await(3*time.Minute, "all Ready without the taint", func() bool {
					for _, node := range lost {
						if w.clean(node) != nil || ready(w.node(node)) != corev1.ConditionTrue {
							return false
						}
					}
					return true
				})
				w.run(10 * time.Minute)
				if w.taints != w.untaints {
					t.Errorf("got %d taints and %d removals, want equal numbers", w.taints, w.untaints)
				}
			})
		})
	}
}
