package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// The container runtime hangs. The kubelet reports NotReady and renews its Lease, but cannot stop the containers. Someone
// applies the taint, so Kubernetes force-deletes the pods and detaches their volumes (S14, S18).
func TestForeignTaintOnANotReadyNodeWithHeartbeatsIsReported(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.startSettled()
		w.kubelets["node-1"].notReady = true
		w.run(5 * time.Minute)
		w.taintNode("node-1", kube.OutOfServiceTaint)
		w.terminate("node-1")
		w.run(30 * time.Minute)
		if active, _ := w.receiver.alerts("node-1"); active == 0 {
			w.t.Errorf("got no alert, want one; there are %d warning Events, %d cases and %d remaining pods and volumes", len(w.warningsOfNodes(w.begun)), len(w.cases()), w.leftOn("node-1"))
		}
	})
}

// breakRuntime makes node-1 NotReady with heartbeats, and runs until Kubernetes has evicted its running pod.
func (w *world) breakRuntime() {
	w.bindVolume("node-1")
	w.kubelets["node-1"].notReady = true
	w.run(5 * time.Minute)
	w.terminate("node-1")
}

// fenceDespiteHeartbeats submits the request of nodefence fence --despite-heartbeats.
func (w *world) fenceDespiteHeartbeats(node string) string {
	return w.createRequest(v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: node, LiveBootID: w.node(node).Status.NodeInfo.BootID})
}

func TestBrokenNodeIsOneIncidentUntilItIsRepaired(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		leader := w.startSettled()
		w.breakRuntime()
		w.await(90*time.Second, "reported", func() bool { return w.heldFor("node-1") == "NodeBroken" })
		leader.kill()
		w.start()
		forced := w.createRequest(v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: "node-1", Force: true})
		w.run(20 * time.Minute)
		w.expectNotPoweredOff("node-1")
		w.expectOpenWarnings(1)
		if got := w.requestStatus(forced).Message; !strings.Contains(got, "--despite-heartbeats") {
			w.t.Errorf("got the answer %q, want a refusal that names the flag", got)
		}
		if got := w.holdMessage("node-1"); !strings.Contains(got, "default/db-node-1") || len(w.cases()) != 1 {
			w.t.Errorf("got %d cases and the hold %q, want one that names the pod", len(w.cases()), got)
		}
		w.kubelets["node-1"].notReady = false
		w.run(time.Minute)
		w.expectOpenWarnings(1) // The node is Ready, but its pod is still stuck.
		w.deletePods("node-1")
		w.run(time.Minute)
		w.expectOpenWarnings(0)
		w.expectNoCriticalAlert()
	})
}

func TestFenceDespiteHeartbeats(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*world){
		"NotReady": func(w *world) { w.startSettled(); w.breakRuntime() },
		"Ready":    func(w *world) { w.startSettled() },
		"the leader's control plane node": func(w *world) {
			for _, w.host = range w.nodes {
				controlPlaneMarkers["both"](w, w.host)
				w.startSettled()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				prepare(w)
				w.fenceDespiteHeartbeats("node-1")
				w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				w.run(time.Minute)
				w.kubelets["node-1"].notReady = false
				w.boot("node-1")
				w.run(3 * time.Minute)
				if got := w.machine("node-1").timesPoweredOff(); got != 1 || len(w.cases()) != 1 || w.state("node-1") != "Closed" {
					w.t.Errorf("got %d power-offs, want 1 in one closed case\n%s", got, w.describe())
				}
				w.expectNoCriticalAlert()
			})
		})
	}
}

func TestRequestDespiteHeartbeatsEndsWithItsBoot(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.startSettled()
		w.hang("node-2")
		w.run(time.Minute)
		w.fenceDespiteHeartbeats("node-1")
		w.await(time.Minute, "held for the budget", func() bool { return w.heldFor("node-1") == "Budget" })
		w.boot("node-1")
		w.run(5 * time.Second)
		w.boot("node-2")
		w.run(2 * time.Minute)
		w.expectNotPoweredOff("node-1")
		w.expectOpenWarnings(0)
	})
}

func TestRemovalFromABrokenNodeIsASplitBrain(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(*world, string){"pod": (*world).deletePods, "attachment": (*world).deleteAttachments} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Fence", func(w *world) {
				w.startSettled()
				w.breakRuntime()
				remove(w, "node-1")
				w.await(20*time.Second, "the split-brain hold", func() bool { return w.heldFor("node-1") == "PossibleSplitBrain" })
				w.run(5 * time.Minute)
				if got := w.detachStatus("node-1").AlertedAt != nil; got != (name == "pod") {
					w.t.Errorf("got a warning of a forced detach: %t, want one only for a volume without its pod", got)
				}
				w.expectNotPoweredOff("node-1")
				w.fenceDespiteHeartbeats("node-1")
				w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
			})
		})
	}
}

// The network plugin fails, but the kubelet can still stop its pods. Another node is new, and waits for its plugin.
func TestNotReadyNodeWithNothingStuckIsNoIncident(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.deleteAttachments("node-2")
		w.kubelets["node-2"].notReady = true
		w.startSettled()
		w.breakRuntime()
		w.run(30 * time.Second)
		w.changePod("db-node-1", func(p *corev1.Pod) { p.Status = corev1.PodStatus{Phase: corev1.PodSucceeded} })
		w.deletePods("node-1")
		w.run(5 * time.Second)
		w.deleteAttachments("node-1")
		w.run(20 * time.Minute)
		if got := w.warningsOfNodes(w.begun); len(got) > 0 || w.state("node-1") != "Closed" || w.state("node-2") != "" {
			w.t.Errorf("got the warnings %v, want none and no open case\n%s", got, w.describe())
		}
	})
}
