package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

const degradedPowerOff = `  powerOff: {whenBroken: true}
  illness: {signs: [{condition: KernelDeadlock, status: "True", for: 1m}], drain: true, powerOff: true}
`

// addStoppingPod adds a StatefulSet's pod that has just been deleted, and that no kubelet removes.
func (w *world) addStoppingPod(node string, grace time.Duration) {
	w.readyPod(node, "ledger-"+node, "StatefulSet", "ledger", nil)
	w.changePod("ledger-"+node, func(p *corev1.Pod) { beginGracePeriod(p, grace) })
}

// degradeFirstNode gives node-1 a problem condition and a pod that it cannot stop, and waits for the cordon.
func (w *world) degradeFirstNode(settings string) *process {
	w.useDefaults("Fence", settings)
	w.addShop()
	w.kubelets["node-1"].cannotStopPods = true
	p := w.start()
	w.run(time.Minute)
	w.setKernelDeadlock("True", "node-1")
	w.await(2*time.Minute, "cordoned", func() bool { return w.node("node-1").Spec.Unschedulable })
	return p
}

func TestStuckPodsOnReadyNodesAreOnePage(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]time.Duration{"a correct clock": 0, "a fast clock": 10 * time.Minute, "a slow clock": -10 * time.Minute}, func(w *world, skew time.Duration) {
		w.useDefaults("Confirm", "")
		w.skew = skew
		leader := w.startSettled()
		w.addStoppingPod("node-1", 30*time.Second)
		w.run(time.Minute)
		w.addStoppingPod("node-2", 30*time.Second)
		w.addStoppingPod("node-3", time.Hour)
		w.run(268 * time.Second)
		if len(w.cases()) > 0 {
			w.t.Errorf("got %s, want no case yet", w.describe())
		}
		w.run(4 * time.Second)
		w.expectHeldAsBroken("node-1", "default/ledger-node-1")
		w.run(2 * time.Minute)
		leader.kill()
		w.skew = 0
		w.start()
		w.run(3 * time.Minute)
		w.expectHeldAsBroken("node-1", "default/ledger-node-1")
		w.expectHeldAsBroken("node-2", "default/ledger-node-2")
		if w.operatorsWarned("node-2", fencing.Warning) || len(w.cases()) != 2 || !strings.Contains(w.receiver.allBodies(), "Check the storage server first") {
			w.t.Errorf("got %s, want two cases and one page that names the storage server", w.describe())
		}
		w.remove(podsResource, "default", "ledger-node-1")
		w.await(5*time.Second, "closed", func() bool { return w.state("node-1") == "Closed" })
	})
}

func TestStuckPodIsReportedAcrossNotReadyPeriods(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		w.startSettled()
		w.addStoppingPod("node-1", 30*time.Second)
		for range 3 {
			w.setBroken(true, "node-1")
			w.run(50 * time.Second)
			w.setBroken(false, "node-1")
			w.run(3 * time.Minute)
		}
		w.expectHeldAsBroken("node-1", "ledger")
		if len(w.cases()) != 1 {
			t.Errorf("got %s, want one case", w.describe())
		}
	})
}

func TestReturningKubeletGetsTimeToStopItsPods(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		w.startSettled()
		w.hang("node-1")
		w.addStoppingPod("node-1", 30*time.Second)
		w.run(6 * time.Minute)
		w.kubelets["node-1"].running = true
		if w.until(5*time.Minute, func() bool { return w.heldFor("node-1") == "NodeBroken" }) {
			t.Errorf("got %s, want no page about the pod yet", w.describe())
		}
	})
}

func TestDegradedNodeWithAStuckPodFailsOver(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.degradeFirstNode(degradedPowerOff)
		w.run(210 * time.Second)
		w.expectTotalPowerOffs(0)
		w.await(90*time.Second, "failed over", func() bool { return w.tainted("node-1") && !w.hasPod("shop-0") })
		w.boot("node-1")
		w.await(2*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.expectCordonedAfter(4*time.Minute, "node-1")
		w.expectTotalPowerOffs(1)
		if w.operatorsWarned("node-1", fencing.Warning) {
			t.Errorf("got a warning, want none\n%s", w.describe())
		}
	})
}

func TestDegradedNodeKeepsItsMachineInDoubt(t *testing.T) {
	t.Parallel()
	type doubt struct {
		hold   string
		change func(*world, *process)
	}
	forEach(t, map[string]doubt{
		"the drain works":            {"", func(w *world, _ *process) { w.kubelets["node-1"].cannotStopPods = false }},
		"the key is off":             {"illness.powerOff", func(w *world, p *process) { p.reload(strings.Replace(w.config, ", powerOff: true", "", 1)) }},
		"someone lifts the cordon":   {"has not cordoned", func(w *world, _ *process) { w.cordon("node-1", false) }},
		"another node has a sign":    {"node-2 is unhealthy too", func(w *world, _ *process) { w.setKernelDeadlock("True", "node-2") }},
		"another node's pod is late": {"node-2 is unhealthy too", func(w *world, _ *process) { w.terminate("node-2") }},
		"the pod stops during the final check": {"", func(w *world, p *process) {
			w.intercept(func(c call) error {
				if storesState(c, "PoweringOff") && w.hasPod("shop-0") {
					w.api.delayWatches(p.name, time.Now().Add(3*time.Second))
					return w.api.remove(podsResource, "default", "shop-0")
				}
				return nil
			})
			w.everySecond = w.deliverWatches
		}},
	}, func(w *world, d doubt) {
		p := w.degradeFirstNode(degradedPowerOff)
		w.run(time.Minute)
		d.change(w, p)
		w.run(5 * time.Minute)
		w.expectTotalPowerOffs(0)
		if d.hold != "" {
			w.expectHeldAsBroken("node-1", d.hold)
		} else if got := w.heldFor("node-1"); got != "" {
			w.t.Errorf("got the hold %s, want none", got)
		}
	})
}

func TestShortenedGracePeriodCountsFromTheChange(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		w.startSettled()
		w.addStoppingPod("node-1", time.Hour)
		w.run(6 * time.Minute)
		w.changePod("ledger-node-1", func(p *corev1.Pod) { beginGracePeriod(p, time.Second) })
		if w.until(295*time.Second, func() bool { return len(w.cases()) > 0 }) {
			t.Errorf("got %s, want no case yet", w.describe())
		}
		w.run(10 * time.Second)
		w.expectHeldAsBroken("node-1", "ledger")
	})
}

func TestBrokenNodeKeepsItsMachineBesideADegradedOne(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.degradeFirstNode(degradedPowerOff)
		w.setBroken(true, "node-2")
		w.run(6 * time.Minute)
		w.expectTotalPowerOffs(0)
		w.expectHeldAsBroken("node-2", "node-1 is unhealthy too")
	})
}
