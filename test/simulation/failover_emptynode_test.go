package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// A machine that is proved off gets the taint unless its node is demonstrably empty.
func TestOnlyAnEmptyNodeIsNotTainted(t *testing.T) {
	t.Parallel()
	const iscsi, fc, csi = "kubernetes.io/iscsi/192.0.2.200:3260:iqn.2026-01.com.example:db:0", "kubernetes.io/fc/[50060e801049cfd1]:0", "kubernetes.io/csi/csi.example.com^1"
	status := func(attached, inUse corev1.UniqueVolumeName) func(*world) {
		return func(w *world) {
			w.changeNode("node-1", func(n *corev1.Node) {
				if attached != "" {
					n.Status.VolumesAttached = []corev1.AttachedVolume{{Name: attached}}
				}
				if inUse != "" {
					n.Status.VolumesInUse = []corev1.UniqueVolumeName{inUse}
				}
			})
		}
	}
	for name, c := range map[string]struct {
		leave   func(*world)
		tainted bool
	}{
		"nothing":                             {func(*world) {}, false},
		"a DaemonSet pod that is not Ready":   {func(w *world) { w.ownedPod("node-1", "dns-k9k9k", "DaemonSet", "dns", nil) }, false},
		"a DaemonSet pod that is still Ready": {func(w *world) { w.readyPod("node-1", "dns-k9k9k", "DaemonSet", "dns", nil) }, true},
		"an iSCSI volume":                     {status(iscsi, iscsi), true},
		"an unmounted Fibre Channel volume":   {status(fc, ""), true},
		"a volume that is only in use":        {status("", fc), true},
		"a CSI volume without its attachment": {status(csi, csi), true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.deletePods("node-1")
				w.deleteAttachments("node-1")
				c.leave(w)
				w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.run(80 * time.Second)
				if w.tainted("node-1") != c.tainted || !c.tainted && w.heldFor("node-1") != "NothingToMove" {
					t.Errorf("got tainted %t, want a taint, or NothingToMove for an empty node; %s", w.tainted("node-1"), w.describe())
				}
			})
		})
	}
}

// An in-tree volume has left when the attach-detach controller says so. The dead kubelet's volumesInUse never changes.
func TestEvacuationWaitsForAnInTreeVolume(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		const volume = "kubernetes.io/fc/[50060e801049cfd1]:0"
		w.changeNode("node-1", func(n *corev1.Node) {
			n.Status.VolumesInUse, n.Status.VolumesAttached = []corev1.UniqueVolumeName{volume}, []corev1.AttachedVolume{{Name: volume}}
		})
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.run(2 * time.Minute)
		evacuated := func() bool { return w.newestCase("node-1").Status.Taint.EvacuatedAt != nil }
		if evacuated() {
			t.Fatal("the case is evacuated, want it to wait for the attached volume")
		}
		w.changeNode("node-1", func(n *corev1.Node) { n.Status.VolumesAttached = nil })
		w.await(2*time.Second, "evacuated", evacuated)
	})
}

func TestFinishedPodWithAFinalizerBlocksNothing(t *testing.T) {
	t.Parallel()
	for kind, grace := range map[string]int64{"Job": 30, "StatefulSet": 0, "Workflow": 0} {
		inWorld(t, func(w *world) {
			w.discardCalls, w.keepPods, w.config = true, true, fenceConfig+"  powerOff: {startWithin: 0s, recover: PowerOn}\n"
			w.ownedPod("node-1", "report-x2x4k", kind, "report", nil)
			w.changePod("report-x2x4k", func(p *corev1.Pod) {
				p.DeletionTimestamp, p.DeletionGracePeriodSeconds = new(metav1.Now()), &grace
				p.Finalizers, p.Status.Phase = []string{"example.com/accounting"}, corev1.PodSucceeded
			})
			w.start()
			w.run(30 * time.Second)
			w.hang("node-1")
			w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
			w.remove(podsResource, "default", "db-node-1")
			w.deleteAttachments("node-1")
			w.await(2*time.Minute, "powered on despite the pod of a "+kind, func() bool { return w.machine("node-1").state() == fencing.On })
		})
	}
}

// A pod that tolerates the taint is reported once as staying down, with or without a volume or other workloads.
func TestToleratingPodIsOneSteadyHold(t *testing.T) {
	t.Parallel()
	tolerate := func(p *corev1.Pod) { p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} }
	for name, place := range map[string]func(*world){
		"with a volume": func(w *world) { w.bindVolume("node-1"); w.changePod("db-node-1", tolerate); w.addWeb("node-1") },
		"with other pods": func(w *world) {
			w.readyPod("node-1", "attacher-x2x4k", "ReplicaSet", "attacher", nil)
			w.changePod("attacher-x2x4k", tolerate)
		},
		"alone": func(w *world) {
			w.deletePods("node-1")
			w.deleteAttachments("node-1")
			w.readyPod("node-1", "attacher-x2x4k", "ReplicaSet", "attacher", nil)
			w.changePod("attacher-x2x4k", tolerate)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.discardCalls = true
				place(w)
				w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.await(3*time.Minute, "held", func() bool { return w.heldFor("node-1") == "VolumeKept" })
				since := w.newestCase("node-1").Status.Hold.Since
				w.run(5 * time.Minute)
				w.machine("node-1").set(func(m *machine) { m.power = fencing.On }) // It does not boot.
				w.run(7 * time.Minute)
				if h := w.newestCase("node-1").Status.Hold; h == nil || !h.Since.Equal(since) || len(w.eventsOf("Node", "node-1", "HoldReleased")) > 0 {
					t.Errorf("the hold was interrupted, want one continuous hold\n%s", w.describe())
				}
			})
		})
	}
}

func TestNoDetachIsPredictedWhereItIsDisabled(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.discardCalls, w.config = true, baseConfig+"  alerts: {beforeDetach: 0s}\n"
		p := w.startWithUnreachableNode()
		w.deletePods("node-1")
		w.run(10 * time.Minute)
		if at := p.metric("nodefence_next_detach_timestamp_seconds"); at > 0 || w.detachStatus("node-1").At != nil {
			t.Errorf("got the detach %+v and the metric %v, want no predicted time", w.detachStatus("node-1"), at)
		}
	})
}

// endPod marks a pod as deleted and finished in the given phase, but does not remove it.
func (w *world) endPod(name string, phase corev1.PodPhase) {
	grace := int64(30)
	w.changePod(name, func(p *corev1.Pod) {
		p.DeletionTimestamp, p.DeletionGracePeriodSeconds = &metav1.Time{Time: time.Now()}, &grace
		p.Status.Phase = phase
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "main", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}}}
	})
}

// Finished pods remain on a drained machine that loses power. The node is tainted only if their controller waits
// for their deletion.
func TestEndedPodsOnADrainedMachine(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		owners  []string
		tainted bool
	}{
		"StatefulSet":                           {[]string{"StatefulSet"}, true},
		"a database's operator":                 {[]string{"Cluster"}, true},
		"Kafka's operator":                      {[]string{"StrimziPodSet"}, true},
		"a virtual machine":                     {[]string{"VirtualMachineInstance"}, true},
		"Deployment and Job":                    {[]string{"ReplicaSet", "Job"}, false},
		"ReplicationController":                 {[]string{"ReplicationController"}, false},
		"DaemonSet":                             {[]string{"DaemonSet"}, false},
		"Deployment, DaemonSet and StatefulSet": {[]string{"ReplicaSet", "DaemonSet", "StatefulSet"}, true},
	} {
		for _, phase := range []corev1.PodPhase{corev1.PodSucceeded, corev1.PodFailed} {
			t.Run(name+", "+string(phase), func(t *testing.T) {
				inWorld(t, func(w *world) {
					w.deletePods("node-1")
					w.deleteAttachments("node-1")
					for _, owner := range k.owners {
						w.ownedPod("node-1", "of-"+owner, owner, "shop", nil)
					}
					w.start()
					w.run(30 * time.Second)
					w.changeNode("node-1", func(n *corev1.Node) { n.Spec.Unschedulable = true })
					for _, owner := range k.owners {
						w.endPod("of-"+owner, phase)
					}
					w.crash("node-1")
					w.until(singleFailoverBound, func() bool { return w.tainted("node-1") })
					if w.tainted("node-1") != k.tainted {
						t.Errorf("got tainted %t, want the opposite; held for %q", w.tainted("node-1"), w.heldFor("node-1"))
					}
					w.run(10 * time.Minute)
					left := slices.ContainsFunc(w.pods("node-1"), func(p *corev1.Pod) bool { return p.Name == "of-"+k.owners[len(k.owners)-1] })
					if left == k.tainted || w.taints > 1 {
						t.Errorf("got a remaining pod: %t, and %d taints; want %t and at most 1", left, w.taints, !k.tainted)
					}
				})
			})
		}
	}
}

// A failed node's pods exhaust a disruption budget, which blocks another node's drain. The case reports the start
// and end of that wait.
func TestDrainWaitsForADeadNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		for _, node := range w.nodes {
			w.ownedPod(node, "web-"+node, "ReplicaSet", "web", map[string]string{"app": "web"})
		}
		w.setBudget("web", "web", 1)
		w.cordon("node-2", true)
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(time.Minute, "NotReady", func() bool { return ready(w.node("node-1")) == corev1.ConditionUnknown })
		w.setBudget("web", "web", 0)
		waits := func() []v1alpha1.WaitingDrain { return w.newestCase("node-1").Status.Disruption.Drains }
		w.await(30*time.Second, "a waiting drain in the case", func() bool { return len(waits()) > 0 })
		if got := waits(); len(got) != 1 || got[0] != (v1alpha1.WaitingDrain{Node: "node-2", Budget: "default/web", Pods: 1}) {
			t.Errorf("got the waiting drains %+v, want node-2 waiting for default/web", got)
		}
		w.await(time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		// One Event is the timeline entry, and one has the remedy.
		if events := w.eventsOf("Node", "node-1", "DrainWaits"); len(events) != 2 || !strings.Contains(events[0].message, "node-2 for default/web") {
			t.Errorf("got the Events %v, want 2 about the drain of node-2", events)
		}
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.await(time.Minute, "no waiting drain in the case", func() bool { return len(waits()) == 0 })
	})
}

// An upgrade drains, restarts and uncordons nine nodes, one or four at a time. It causes no warning, power-off or storm.
func TestUpgradeNodeAfterNode(t *testing.T) {
	t.Parallel()
	for _, batchSize := range []int{1, 4} {
		t.Run(fmt.Sprint(batchSize), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = fenceConfig
				w.addDomains(9, 0, "")
				w.start()
				w.run(40 * time.Second)
				for batch := range slices.Chunk(w.nodes, batchSize) {
					w.upgrade(batch)
				}
				for _, node := range w.nodes {
					if n := w.machine(node).timesPoweredOff(); n > 0 || w.state(node) != "Closed" {
						t.Errorf("%s: got %d power-offs, want none and a closed case; %s", node, n, w.describeNode(node))
					}
				}
				for _, e := range append(w.warningsOfNodes(w.begun), w.stormEvents(fencing.ReasonStorm)...) {
					t.Errorf("got a warning for %s, want none: %s: %s", e.name, e.reason, e.message)
				}
			})
		})
	}
}

func (w *world) upgrade(nodes []string) {
	for _, node := range nodes {
		w.drain(node)
		w.reset(node, 8*time.Minute)
	}
	w.run(9 * time.Minute)
	for _, node := range nodes {
		w.cordon(node, false)
		w.addWorkload(node)
	}
	w.run(time.Minute)
}
