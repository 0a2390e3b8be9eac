package simulation

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// scrap removes the machines and their BMCs, and lets a day pass. Their Nodes remain, with only a DaemonSet's pod.
// Call it before a controller starts.
func (w *world) scrap(nodes ...string) {
	for _, node := range nodes {
		w.deletePods(node)
		w.deleteAttachments(node)
		w.remove(podsResource, "kube-system", "agent-"+node)
		w.ownedPod(node, "exporter-"+node, "DaemonSet", "exporter", nil)
		w.crashWithBMC(node)
	}
	w.run(time.Minute)
	for _, node := range nodes {
		w.changeNode(node, func(n *corev1.Node) { n.Status.Conditions[0].LastTransitionTime = metav1.Now() })
	}
	time.Sleep(24 * time.Hour)
	w.run(leasePeriod)
}

// withForgottenNodes runs a scenario in Fence mode, on a cluster whose last nodes were scrapped a day ago.
func withForgottenNodes(t *testing.T, healthy, scrapped int, prepare func(*world), scenario func(*world, *process)) {
	t.Helper()
	inWorld(t, func(w *world) {
		w.config, w.receiver = shippedSettings("Fence")["init"]+channels, newReceiver()
		w.addDomains(healthy+scrapped, 0, "")
		w.discardCalls = true
		if prepare != nil {
			prepare(w)
		}
		w.scrap(w.nodes[healthy:]...)
		leader := w.start()
		w.run(20 * time.Minute)
		scenario(w, leader)
	})
}

// Nobody has deleted the Node of a scrapped machine. One of the three real machines hangs.
func TestForgottenNodeDoesNotDisableFenceMode(t *testing.T) {
	t.Parallel()
	withForgottenNodes(t, 3, 1, nil, func(w *world, _ *process) {
		w.hang("node-1")
		if !w.until(6*time.Minute, func() bool { return w.tainted("node-1") }) {
			w.t.Errorf("got no failover, and the hold %s: %s; want a failover within 6 minutes", w.heldFor("node-1"), w.holdMessage("node-1"))
		}
	})
}

func TestPowerLossBesideAForgottenNodePagesNobody(t *testing.T) {
	t.Parallel()
	withForgottenNodes(t, 3, 1, nil, func(w *world, leader *process) {
		l := w.followLosses()
		l.cutPower(0, "node-1")
		w.runQuietly(leader, 8*time.Minute)
		l.check(usualFailover)
	})
}

// Forgotten Nodes must not enlarge the budget: 40% of ten Nodes would
// allow all three real machines to be powered off.
func TestForgottenNodesDoNotEnlargeTheBudget(t *testing.T) {
	t.Parallel()
	withForgottenNodes(t, 3, 7, nil, func(w *world, _ *process) {
		w.hangAll(nodeNames(1, 2))
		w.run(25 * time.Minute)
		w.expectNotPoweredOff(w.nodes...)
	})
}

// The forgotten Node is still a member of etcd, so only two of four
// members would remain (S7).
func TestForgottenMemberStillCountsForTheQuorum(t *testing.T) {
	t.Parallel()
	withForgottenNodes(t, 3, 1, func(w *world) {
		for _, node := range w.nodes {
			controlPlaneMarkers["label"](w, node)
		}
	}, func(w *world, _ *process) {
		w.hang("node-1")
		w.run(20 * time.Minute)
		w.expectNotPoweredOff("node-1")
	})
}

// A machine that nodefence has powered off also leaves an empty Node,
// but keeps counting (S6). Otherwise kubelets that stop hours apart would get the whole cluster powered off.
func TestPoweredOffMachineCountsForHours(t *testing.T) {
	t.Parallel()
	withConfig(t, fenceConfig, func(w *world) {
		w.addNodes(4)
		w.startSettled()
		w.hang("node-1")
		w.await(6*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.changeNode("node-1", func(n *corev1.Node) { n.Status.Conditions[0].LastTransitionTime = metav1.Now() })
		w.run(2 * time.Hour)
		w.hang("node-2")
		w.run(20 * time.Minute)
		w.expectNotPoweredOff("node-2")
	})
}

// A cordoned Node already counts as drained, but must leave the totals too.
func TestCordonedForgottenNodesDoNotEnlargeTheBudget(t *testing.T) {
	t.Parallel()
	withForgottenNodes(t, 3, 7, func(w *world) {
		for _, node := range w.nodes[3:] {
			w.cordon(node, true)
		}
	}, func(w *world, _ *process) {
		w.hangAll(nodeNames(1, 2))
		w.run(25 * time.Minute)
		w.expectNotPoweredOff(w.nodes...)
	})
}

// The leader's clock is 2 hours ahead of the control plane's, so an empty node that has just failed looks long gone.
func TestNodeIsForgottenAfterAnHourByTheLeadersOwnClock(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.discardCalls = fenceConfig, true
		w.addNodes(4)
		w.deletePods("node-4")
		w.deleteAttachments("node-4")
		w.remove(podsResource, "kube-system", "agent-node-4")
		w.startSettled()
		w.hang("node-1")
		w.crashWithBMC("node-4")
		w.changeNode("node-4", func(n *corev1.Node) {
			setReady(n, corev1.ConditionUnknown)
			n.Status.Conditions[0].LastTransitionTime = metav1.NewTime(time.Now().Add(-2 * time.Hour))
		})
		w.run(time.Hour)
		w.expectNotPoweredOff("node-1")
		w.await(15*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// The standby reads a machine only if its node is the one that is unresponsive.
func TestForgottenNodeDoesNotDelayTheNextLeader(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for _, untidy := range [][]imperfection{nil, {forgottenNode}} {
		withProduct(t, site{platform: onIPMI, leaderFails: true, imperfections: untidy}, func(p *product) {
			took = append(took, p.timeFailover("node-1", usualFailover+takeoverTime))
		})
	}
	if took[1] > took[0]+5*time.Second {
		t.Errorf("got the taint after %s with a forgotten Node, want about %s, as without one", took[1], took[0])
	}
}
