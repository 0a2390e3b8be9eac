package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

func TestFailoverAndRecovery(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		if cases := w.cases(); len(cases) != 0 {
			t.Fatalf("got cases for healthy nodes, want none\n%s", w.describe())
		}
		w.crash("node-1")
		w.await(20*time.Second, "suspected", func() bool { return w.state("node-1") == "Suspected" })
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.checkTaintedNode("node-1")
		w.await(10*time.Second, "evacuated", func() bool { return w.newestCase("node-1").Status.Taint.EvacuatedAt != nil })
		w.run(time.Minute)
		if !w.tainted("node-1") {
			t.Error("the taint was removed, want it kept while the machine is off")
		}
		w.boot("node-1")
		w.run(25 * time.Second)
		if !w.tainted("node-1") {
			t.Error("the taint was removed, want it kept until the node has been Ready for 30 s")
		}
		w.await(30*time.Second, "closed", func() bool { return w.state("node-1") == "Closed" })
		if err := w.clean("node-1"); err != nil {
			t.Error(err)
		}
		w.checkTimeline("node-1")
	})
}

// checkTaintedNode checks the taints and annotations of a tainted node.
func (w *world) checkTaintedNode(node string) {
	n := w.node(node)
	want := corev1.Taint{Key: "node.kubernetes.io/out-of-service", Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute}
	same := func(t corev1.Taint) bool {
		return t.Key == want.Key && t.Value == want.Value && t.Effect == want.Effect
	}
	if !slices.ContainsFunc(n.Spec.Taints, same) || !hasTaint(n, foreignTaint) || len(n.Spec.Taints) != 2 {
		w.t.Errorf("got the taints %v, want out-of-service and the existing one", n.Spec.Taints)
	}
	if got, want := n.Annotations[kube.CaseAnnotation], w.newestCase(node).Name; got != want {
		w.t.Errorf("got the case annotation %q, want %q", got, want)
	}
	if got := n.Annotations[kube.BootIDAnnotation]; got != bootID(node, 1) {
		w.t.Errorf("got the boot ID %q, want that of the first boot", got)
	}
	if n.Annotations[bmcKey] == "" {
		w.t.Error("the unrelated annotation is gone, want it kept")
	}
}

// A second incident of the same node is a case of its own.
func TestTwoIncidentsAreTwoCases(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.failOverAndRecover("node-2")
		w.addWorkload("node-2") // an empty node would not be tainted
		w.failOverAndRecover("node-2")
		if n := len(w.cases()); n != 2 {
			t.Errorf("got %d cases, want 2: %s", n, w.describe())
		}
		if err := w.clean("node-2"); err != nil {
			t.Error(err)
		}
	})
}

// With taint.fast, nodefence marks the node NotReady and deletes its pods as soon as the machine is proved off.
func TestFastLane(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + fastConfig
		w.start()
		w.run(30 * time.Second)
		w.keepPods = true
		w.crash("node-1")
		w.await(40*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		w.terminate("node-1")
		w.await(2*time.Second, "without pods that have to leave", func() bool {
			for _, pod := range w.pods("node-1") {
				if pod.DeletionTimestamp != nil {
					return false
				}
			}
			return true
		})
		if len(w.pods("node-1")) == 0 {
			t.Error("got no pods, want the one that tolerates the taint to remain")
		}
	})
}

// The kubelet reports just before nodefence marks its node NotReady. The node stays Ready and is not tainted.
func TestFastTaintYieldsToTheKubelet(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + fastConfig
		w.start()
		w.run(30 * time.Second)
		w.intercept(func(c call) error {
			if c.resource == "nodes" && c.subresource == "status" {
				w.renewLease("node-1", time.Now()) // This happens between the final safety check and the patch.
				w.changeNode("node-1", func(n *corev1.Node) { setReady(n, corev1.ConditionTrue) })
			}
			return nil
		})
		w.crash("node-1")
		w.run(35 * time.Second)
		if n := w.node("node-1"); ready(n) != corev1.ConditionTrue || w.tainted("node-1") {
			t.Errorf("got Ready %s and tainted %t, want True and no taint", ready(n), w.tainted("node-1"))
		}
	})
}

var noScheduleConfig = baseConfig + "  taint: {effect: NoSchedule}\n"

// outOfService returns the node's out-of-service taints.
func (w *world) outOfService(node string) []corev1.Taint {
	return slices.DeleteFunc(slices.Clone(w.node(node).Spec.Taints), func(t corev1.Taint) bool { return t.Key != kube.OutOfServiceTaint })
}

// With NoSchedule, the taint waits until a pod is being deleted. Other pods on the node do not delay its removal.
func TestTaintNoSchedule(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noScheduleConfig
		w.bindVolume("node-1")
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == string(fencing.ReasonNothingLeaving) })
		w.run(4 * time.Minute)
		if w.taints != 0 {
			t.Fatalf("got %d taints, want none until a pod is being deleted", w.taints)
		}
		w.terminate("node-1")
		w.await(5*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		if got := w.outOfService("node-1"); len(got) != 1 || got[0].Effect != corev1.TaintEffectNoSchedule || got[0].Value != kube.OutOfServiceValue {
			t.Errorf("got the taints %v, want one with NoSchedule", got)
		}
		w.await(10*time.Second, "evacuated", func() bool { return w.newestCase("node-1").Status.Taint.EvacuatedAt != nil })
		if left := w.pods("node-1"); len(left) != 1 || len(w.attachments("node-1")) != 0 {
			t.Errorf("got %d pods and the attachments %v, want 1 pod and none", len(left), w.attachments("node-1"))
		}
		w.boot("node-1")
		w.addWeb("node-1") // This pod is not being deleted, so it does not delay the removal.
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if err := w.clean("node-1"); err != nil {
			t.Error(err)
		}
		if w.taints != 1 || w.untaints != 1 || len(w.eventsOf("Node", "node-1", "UntaintOverdue")) > 0 {
			t.Errorf("got %d taints and %d removals, want 1 of each, on time: %s", w.taints, w.untaints, w.describe())
		}
	})
}

// A taint is removed even if the configured effect has changed, or its case was deleted.
func TestTaintEffectChanges(t *testing.T) {
	t.Parallel()
	for name, deleted := range map[string]bool{"the case continues": false, "the case was deleted": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = noScheduleConfig
				w.bindVolume("node-1")
				p := w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.terminate("node-1")
				w.await(2*time.Minute, "evacuated", func() bool {
					fc := w.newestCase("node-1")
					return fc != nil && fc.Status.Taint != nil && fc.Status.Taint.EvacuatedAt != nil
				})
				w.addWeb("node-1") // This pod is bound to the unresponsive node, and is not being deleted.
				p.kill()
				if deleted {
					w.remove(v1alpha1.FencingCases, "", w.newestCase("node-1").Name)
				}
				w.config = strings.Replace(noScheduleConfig, "NoSchedule", "NoExecute", 1)
				w.start()
				w.run(time.Minute)
				if fc := w.newestCase("node-1"); fc == nil || fc.Status.Taint == nil || fc.Status.Taint.Effect != "NoSchedule" {
					t.Errorf("got %s, want a case with a NoSchedule taint", w.describe())
				}
				w.boot("node-1")
				w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
				if err := w.clean("node-1"); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A pod that tolerates the taint and is being deleted has to leave like any other:
// Kubernetes force-deletes it.
func TestToleratingPodDeleted(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.keepPods = true
		w.start()
		w.run(30 * time.Second)
		w.deletePods("node-1")
		w.deleteAttachments("node-1")
		agent := w.pods("node-1")[0].DeepCopy()
		agent.DeletionTimestamp = &metav1.Time{Time: time.Now()}
		w.update(podsResource, agent)
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
		w.run(time.Minute)
		if fc := w.newestCase("node-1"); fc.Status.Taint.EvacuatedAt != nil {
			t.Errorf("the case is evacuated, want it to wait for the pod: %s", w.describe())
		}
		w.keepPods = false
		w.await(10*time.Second, "evacuated", func() bool { return w.newestCase("node-1").Status.Taint.EvacuatedAt != nil })
	})
}

// startWithReadyPods makes every pod Ready, and starts a controller with the given group settings.
func (w *world) startWithReadyPods(settings string) *process {
	for _, node := range w.nodes {
		w.setPodsReady(node)
	}
	w.config = baseConfig + settings
	p := w.start()
	w.run(30 * time.Second)
	return p
}

func (w *world) setPodsReady(node string) {
	for _, pod := range w.pods(node) {
		pod = pod.DeepCopy()
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		w.update(podsResource, pod)
	}
}

func (w *world) countReadyPods(node string) int {
	return len(slices.DeleteFunc(w.pods(node), func(p *corev1.Pod) bool { return p.Status.Conditions[0].Status != corev1.ConditionTrue }))
}

func (w *world) failPodStatusWrites(err error) {
	w.intercept(func(c call) error {
		if c.resource == "pods" && c.subresource == "status" {
			return err
		}
		return nil
	})
}

func TestPodsOfADeadNodeAreNotReady(t *testing.T) {
	t.Parallel()
	for _, effect := range []string{"NoExecute", "NoSchedule"} {
		t.Run(effect, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.keepPods = true
				w.startWithReadyPods("  proof: {watch: 5s}\n  taint: {fast: true, effect: " + effect + "}\n")
				w.crash("node-1")
				w.await(42*time.Second, "without Ready pods", func() bool { return w.countReadyPods("node-1") == 0 })
				w.boot("node-1")
				w.run(2 * time.Second)
				w.setPodsReady("node-1")
				w.run(time.Minute)
				for _, node := range w.nodes {
					if got := w.countReadyPods(node); got != 2 {
						t.Errorf("got %d Ready pods on %s after node-1 returned, want 2", got, node)
					}
				}
			})
		})
	}
}

func TestPodsAreMarkedBehindADeadWebhookThatFailsOpen(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startWithReadyPods(initSettings).podWebhookTimeout.Store(int64(10 * time.Second))
		w.crash("node-1")
		w.await(2*time.Minute, "without Ready pods", func() bool { return w.countReadyPods("node-1") == 0 })
	})
}

func TestPodsOfARunningMachineAreLeftToKubernetes(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startWithReadyPods(initSettings)
		w.hang("node-1")
		w.run(2 * time.Minute)
		if got := w.countReadyPods("node-1"); got != 2 {
			t.Errorf("got %d Ready pods, want 2", got)
		}
	})
}

func TestNextLeaderMarksPodsNotReady(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		leader := w.startWithReadyPods(initSettings)
		w.failPodStatusWrites(apierrors.NewInternalError(errors.New("the webhook is unreachable")))
		w.crash("node-1")
		w.await(38*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		leader.kill()
		w.start()
		w.run(time.Minute)
		if got := w.countReadyPods("node-1"); got != 1 {
			t.Fatalf("got %d Ready pods while the writes fail, want 1", got)
		}
		w.intercept(nil)
		w.await(20*time.Second, "without Ready pods", func() bool { return w.countReadyPods("node-1") == 0 })
	})
}

// Kubernetes marks the pods if it marks the node, so an installation with the earlier permissions must wait for that.
func TestFastFailoverWithoutThePodPermission(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startWithReadyPods(initSettings)
		w.failPodStatusWrites(apierrors.NewForbidden(podsResource.GroupResource(), "", errors.New("no such permission")))
		w.crash("node-1")
		w.await(gracePeriod+2*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		if got := w.node("node-1").Status.Conditions[0].Reason; got != "" {
			t.Errorf("got a Ready condition with nodefence's reason %s, want the one from Kubernetes", got)
		}
		events := w.eventsOf("Node", "node-1", "FastLane")
		if !slices.ContainsFunc(events, func(e event) bool { return strings.Contains(e.message, "rbac/fast/fast.yaml") }) {
			t.Errorf("got the Events %v, want one that names rbac/fast/fast.yaml", events)
		}
	})
}
