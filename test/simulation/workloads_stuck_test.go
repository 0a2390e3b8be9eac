package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing/message"
)

var statefulSetsResource = schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "statefulsets"}

// loseShop crashes the node of shop-0, and waits until the pod is gone.
func (w *world) loseShop() *process {
	w.addShop()
	p := w.start()
	w.run(30 * time.Second)
	w.crash("node-1")
	w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
	return p
}

// pendingShop creates a replacement for shop-0 whose container is waiting.
func (w *world) pendingShop(reason, message string) {
	w.ownedPod("node-3", "shop-0", "StatefulSet", "shop", nil)
	w.changePod("shop-0", func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-shop-0"}}}}
		p.Status.Phase = corev1.PodPending
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "db", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}}}
	})
}

func (w *world) startShop() {
	w.changePod("shop-0", func(p *corev1.Pod) {
		p.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	})
}

func (w *world) warnShop(reason, message string, ago time.Duration) {
	pod, err := w.api.get(podsResource, "default", "shop-0")
	if err != nil {
		w.t.Fatal(err)
	}
	w.create(eventsResource, &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "shop-0." + strings.ToLower(reason)}, InvolvedObject: corev1.ObjectReference{Kind: "Pod", Name: "shop-0", UID: pod.GetUID()},
		Type: corev1.EventTypeWarning, Reason: reason, Message: message, LastTimestamp: metav1.NewTime(time.Now().Add(-ago)),
	})
}

// attachClaim attaches the volume of a claim to a node.
func (w *world) attachClaim(node, claim string, status storagev1.VolumeAttachmentStatus) {
	volume := "pv-" + claim
	w.create(volumesResource, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: volume}, Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: claim}}})
	w.create(attachmentsResource, &storagev1.VolumeAttachment{
		ObjectMeta: metav1.ObjectMeta{Name: "csi-" + claim}, Status: status,
		Spec: storagev1.VolumeAttachmentSpec{NodeName: node, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &volume}},
	})
}

// The case quotes whichever component blocks the replacement, and never another workload's error.
func TestWhatAWorkloadWaitsFor(t *testing.T) {
	t.Parallel()
	failure := &storagev1.VolumeError{Message: "rpc error:\n the LUN is reserved"}
	for name, tt := range map[string]struct {
		block func(*world)
		want  string
	}{
		"attach error": {func(w *world) {
			w.pendingShop("ContainerCreating", "")
			w.attachClaim("node-3", "data-shop-0", storagev1.VolumeAttachmentStatus{AttachError: failure})
		}, "its volume pv-data-shop-0 to attach to node-3: rpc error: the LUN is reserved"},
		"detach error": {func(w *world) {
			w.keepPods = true
			w.pendingShop("ContainerCreating", "")
			w.attachClaim("node-1", "data-shop-0", storagev1.VolumeAttachmentStatus{DetachError: failure})
		}, "its volume pv-data-shop-0 to detach from node-1: rpc error: the LUN is reserved"},
		"another claim's error": {func(w *world) {
			w.pendingShop("ContainerCreating", "")
			w.attachClaim("node-3", "data-other-0", storagev1.VolumeAttachmentStatus{AttachError: failure})
		}, "its container db: ContainerCreating"},
		"mount error": {func(w *world) {
			w.pendingShop("ContainerCreating", "")
			w.warnShop("FailedAttachVolume", "Multi-Attach error", time.Minute)
			w.warnShop("FailedMount", "rbd image is still being used", time.Second)
			w.warnShop("FailedScheduling", "0/3 nodes are available", 0)
		}, "its pod to start on node-3: FailedMount: rbd image is still being used"},
		"Events are forbidden": {func(w *world) {
			w.forbidReading("events")
			w.pendingShop("ContainerCreating", "")
			w.warnShop("FailedMount", "rbd image is still being used", 0)
		}, "its container db: ContainerCreating"},
		"Ready but Pending": {func(w *world) {
			w.pendingShop("ContainerCreating", "")
			w.changePod("shop-0", func(p *corev1.Pod) {
				p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
			})
		}, "its container db: ContainerCreating"},
		"image": {func(w *world) { w.pendingShop("ErrImagePull", "manifest unknown") }, "its container db: ErrImagePull: manifest unknown"},
		"no replacement": {func(w *world) {
			w.putOwner(statefulSetsResource, "shop", map[string]any{"replicas": int64(1)}, nil)
		}, "its controller, which has created no replacement pod"},
		"the controller is forbidden": {func(w *world) { w.forbidReading("statefulsets") }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.loseShop()
				tt.block(w)
				w.run(3 * time.Minute)
				if s := w.workload("node-1", "shop"); s.WaitsFor != tt.want || s.UnwantedAt != nil || s.RunsSince != nil {
					t.Errorf("the case has %+v, want it to wait for %q", s, tt.want)
				}
				routine := tt.want == "its container db: ContainerCreating"
				if got := w.workload("node-1", "shop").WaitKind; (got == "Routine") != routine || (got == "") != (tt.want == "") {
					t.Errorf("got the kind %q for a wait for %q, want a routine one: %t", got, tt.want, routine)
				}
				w.expectWorkloadMessage("StatefulSet", "shop", "WaitsForPlace", tt.want)
			})
		})
	}
}

func TestAWorkloadWaitsForAFinalizer(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.keepPods = true
		w.addShop()
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.changePod("shop-0", func(p *corev1.Pod) {
			now := metav1.Now()
			p.DeletionTimestamp, p.Finalizers = &now, []string{"example.com/backup"}
		})
		w.run(3 * time.Minute)
		w.expectWorkloadMessage("StatefulSet", "shop", "WaitsForPlace", "old pod shop-0, which has the finalizer example.com/backup")
	})
}

// An outage ends when its workload no longer wants the pod, even after a long wait.
func TestAnUnwantedWorkloadEndsItsOutage(t *testing.T) {
	t.Parallel()
	for name, spec := range map[string]map[string]any{
		"deleted":     nil,
		"scaled down": {"replicas": int64(0)},
		"renumbered":  {"replicas": int64(1), "ordinals": map[string]any{"start": int64(1)}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver = baseConfig+channels+teamChannel, newReceiver()
				w.loseShop()
				w.pendingShop("ContainerCreating", "")
				w.boot("node-1")
				w.run(30 * time.Minute)
				w.expectAlerts("workload:StatefulSet shop", 1)
				if spec != nil {
					w.putOwner(statefulSetsResource, "shop", spec, nil)
				}
				w.remove(podsResource, "default", "shop-0")
				w.run(3 * time.Minute)
				w.expectAlerts("workload:StatefulSet shop", 0)
				w.expectWorkloadReasons("shop", "Moves", "WaitsForPlace", "NoLongerWanted")
				if s := w.workload("node-1", "shop"); s.UnwantedAt == nil || s.RunsSince != nil || s.WaitsFor != "" {
					t.Errorf("got %+v, want an outage that ended as unwanted", s)
				}
			})
		})
	}
}

// A blocked workload outlives its case, the retention limits and the leader, at a bounded cost.
func TestABlockedWorkloadIsFollowedWithoutALimit(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+"records: {keep: 0, summaries: 0}\n"+channels+teamChannel, newReceiver()
		first := w.loseShop()
		w.pendingShop("ContainerCreating", "")
		w.run(time.Minute)
		w.boot("node-1")
		w.run(30 * time.Minute)
		first.kill()
		w.start()
		w.run(5 * time.Minute)
		calls := 0
		w.intercept(func(c call) error {
			if c.resource == "pods" || c.resource == "events" || c.resource == "fencingcases" {
				calls++
			}
			return nil
		})
		w.run(time.Hour)
		if w.state("node-1") != "Closed" || calls == 0 || calls > 2*60 {
			t.Errorf("got the state %q and %d calls in an hour, want Closed and 1 to 120", w.state("node-1"), calls)
		}
		w.expectAlerts("workload:StatefulSet shop", 1)
		w.startShop()
		w.run(5 * time.Minute)
		w.expectWorkloadReasons("shop", "Moves", "WaitsForPlace", "RunsAgain")
		w.expectAlerts("workload:StatefulSet shop", 0)
		if n := len(w.cases()); n != 0 {
			t.Errorf("got %d retained cases, want none", n)
		}
	})
}

// Deleting a closed case dismisses the alerts about its workloads.
func TestDeletingACaseEndsItsOutages(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+channels+teamChannel, newReceiver()
		w.loseShop()
		w.pendingShop("ContainerCreating", "")
		w.boot("node-1")
		w.run(30 * time.Minute)
		w.expectAlerts("workload:StatefulSet shop", 1)
		w.remove(v1alpha1.FencingCases, "", w.newestCase("node-1").Name)
		w.run(2 * time.Minute)
		w.expectAlerts("severity:warning", 0)
	})
}

// A controller is not blamed for a pod that is still on a node that has failed again.
func TestAWorkloadOnAFlappingNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.putOwner(statefulSetsResource, "shop", map[string]any{"replicas": int64(1)}, nil)
		w.addShop()
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(5*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		w.changePod("shop-0", func(p *corev1.Pod) { p.Status.Conditions = nil })
		w.boot("node-1")
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		first := w.newestCase("node-1").Name
		w.hang("node-1")
		w.run(8 * time.Minute)
		all := w.casesOf("node-1")
		if len(all) != 2 {
			t.Fatalf("got %d cases, want 2", len(all))
		}
		for _, fc := range all {
			if s := fc.Status.Workloads[0]; s.Name != "shop" || s.WaitsFor != "" {
				t.Errorf("%s (the first is %s) has %+v, want the workload shop without waitsFor", fc.Name, first, s)
			}
		}
	})
}

const stuckAlert = "alertname:WorkloadsStuck"

// Many blocked workloads raise one alert, which quotes the error and outlives the case and the leader.
func TestStuckWorkloadsAreOneAlert(t *testing.T) {
	t.Parallel()
	const others = 20
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+channels, newReceiver()
		for i := range others {
			w.readyPod("node-1", fmt.Sprintf("app%d-0", i), "StatefulSet", fmt.Sprintf("app%d", i), nil)
		}
		first := w.loseShop()
		for i := range others {
			w.ownedPod("node-2", fmt.Sprintf("app%d-0", i), "StatefulSet", fmt.Sprintf("app%d", i), nil)
		}
		w.pendingShop("ContainerCreating", "")
		w.warnShop("FailedMount", "rbd image is still being used", 0)
		w.run(290 * time.Second)
		w.expectAlerts(stuckAlert, 0)
		w.run(30 * time.Minute)
		w.expectAlerts(stuckAlert, 1)
		events := w.eventsOf("Node", "node-1", "WorkloadsStuck")
		if notices := w.receiver.stuckNotices(); len(notices) != 1 || len(events) != 1 || !strings.Contains(notices[0].View("").Message, "FailedMount: rbd image is still being used") {
			t.Errorf("got %d Events and the notices %+v, want 1 of each, with the mount error", len(events), notices)
		}
		if n := first.metric("nodefence_stuck_workloads"); n != others+1 {
			t.Errorf("got %v stuck workloads in the metrics, want all of them", n)
		}

		w.boot("node-1")
		w.await(5*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		for i := range others {
			w.remove(podsResource, "default", fmt.Sprintf("app%d-0", i))
		}
		w.run(20 * time.Minute)
		first.kill()
		second := w.start()
		w.run(20 * time.Minute)
		w.expectAlerts(stuckAlert, 1)
		if n := second.metric("nodefence_stuck_workloads"); n != 1 {
			t.Errorf("got %v stuck workloads under the new leader, want 1", n)
		}
		w.startShop()
		w.run(time.Minute)
		w.expectAlerts(stuckAlert, 0)
		if n := second.metric("nodefence_stuck_workloads"); n != 0 {
			t.Errorf("got %v stuck workloads, want 0", n)
		}
	})
}

// The replacement pod appears long after the failover, as it does if it must wait for its node. It needs a moment to start.
func TestALatePodGetsTimeToStart(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+channels, newReceiver()
		w.readyPod("node-1", "shop-0", "Shop", "shop", nil) // nodefence cannot read this kind, so no reason is known yet.
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.run(10 * time.Minute)
		w.pendingShop("ContainerCreating", "")
		w.run(50 * time.Second)
		w.expectAlerts(stuckAlert, 0)
		w.run(time.Minute)
		w.expectAlerts(stuckAlert, 1)
	})
}

// A pod that was failing before its node did is not the failover's problem.
func TestAWorkloadThatWasBrokenBeforeIsNotStuck(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+channels, newReceiver()
		w.ownedPod("node-1", "shop-0", "StatefulSet", "shop", nil)
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
		w.pendingShop("CrashLoopBackOff", "back-off 5m0s")
		w.run(20 * time.Minute)
		w.expectWorkloadMessage("StatefulSet", "shop", "WaitsForPlace", "CrashLoopBackOff")
		w.expectAlerts(stuckAlert, 0)
	})
}

func TestAnAttachmentOutlivesItsNode(t *testing.T) {
	t.Parallel()
	for name, leaderless := range map[string]bool{"it detaches": false, "it detaches without a leader": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver, w.keepPods = baseConfig+"records: {keep: 0}\n"+channels, newReceiver(), true
				w.deletePods("node-1")
				w.attachClaim("node-1", "data", storagev1.VolumeAttachmentStatus{DetachError: &storagev1.VolumeError{Message: "node not found"}})
				first := w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				w.remove(nodesResource, "", "node-1")
				w.run(4 * time.Minute)
				w.expectAlerts(stuckAlert, 0)
				w.run(20 * time.Minute)
				first.kill()
				second := w.start()
				w.run(20 * time.Minute)
				w.expectAlerts(stuckAlert, 1)
				if !strings.Contains(w.receiver.allBodies(), "pv-data to detach from the deleted node: node not found") {
					t.Errorf("got the notices %+v, want one that quotes the detach error", w.receiver.stuckNotices())
				}
				v := w.newViewer()
				v.want("/fleet", `1 node needs attention.*pv-data to detach from the deleted node`, "")
				if got := v.status().Counts.NeedAttention; got != 1 {
					t.Errorf("got needAttention %d while the alert is open, want 1", got)
				}
				if leaderless {
					second.kill()
					w.start()
				}
				w.deleteAttachments("node-1")
				w.run(2 * time.Minute)
				if notices := w.receiver.stuckNotices(); len(notices) != 3 || !notices[2].Over {
					t.Errorf("want a warning from each leader and one end, got %+v", notices)
				}
				v.want("/fleet", "", "needs attention")
				if !leaderless { // Otherwise the alert expires in Alertmanager.
					w.expectAlerts(stuckAlert, 0)
				}
			})
		})
	}
}

// expectStuck expects one open warning for operators, which contains want.
func (w *world) expectStuck(want string) {
	w.t.Helper()
	w.expectAlerts(stuckAlert, 1)
	notices := slices.DeleteFunc(w.receiver.stuckNotices(), func(n message.Notice) bool { return n.Quiet && !n.Over }) // These refresh its text.
	if len(notices) != 1 || !strings.Contains(notices[0].View("").Message, want) {
		w.t.Errorf("want one warning with %q, got %d: %s", want, len(notices), w.describe())
	}
}

// finishWithFinalizer does what the pod garbage collector does to a pod that has a finalizer.
func (w *world) finishWithFinalizer(name string) {
	w.changePod(name, func(p *corev1.Pod) {
		now := metav1.Now()
		p.DeletionTimestamp, p.DeletionGracePeriodSeconds, p.Finalizers = &now, new(int64), []string{"example.com/backup"}
		p.Status.Phase = corev1.PodFailed
	})
}

// A finished pod that waits for a finalizer does not hold the case, so only the warning reports its workload.
func TestStuckBehindAFinishedPod(t *testing.T) {
	t.Parallel()
	const oldWeb, newWeb = "web-x2x4k", "web-bbbbb"
	for name, tt := range map[string]struct{ pod, kind, owner, replacement, want string }{
		"its name is needed":    {"shop-0", "StatefulSet", "shop", "", "finalizer example.com/backup"},
		"its replacement waits": {oldWeb, "ReplicaSet", "web", newWeb, "its containers to become ready"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver, w.keepPods = baseConfig+channels, newReceiver(), true
				w.deletePods("node-1")
				w.readyPod("node-1", tt.pod, tt.kind, tt.owner, nil)
				w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				w.finishWithFinalizer(tt.pod)
				w.deleteAttachments("node-1")
				if tt.replacement != "" {
					w.ownedPod("node-3", tt.replacement, tt.kind, tt.owner, nil)
				}
				w.run(15 * time.Minute)
				w.expectStuck(tt.want)
				w.changePod(tt.pod, func(p *corev1.Pod) { p.Finalizers = nil })
				if w.hasPod(tt.pod) {
					w.remove(podsResource, "default", tt.pod)
				}
				w.readyPod("node-2", strings.Replace(tt.pod, "x2x4k", "ccccc", 1), tt.kind, tt.owner, nil)
				w.run(2 * time.Minute)
				w.expectAlerts(stuckAlert, 0)
			})
		})
	}
}

func TestStuckInABackOff(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"CrashLoopBackOff", "ImagePullBackOff"} {
		t.Run(reason, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver = baseConfig+channels, newReceiver()
				w.loseShop()
				w.pendingShop(reason, "back-off")
				w.run(7 * time.Minute)
				w.expectStuck(reason)
			})
		})
	}
}

// The second case sees a pod that was never ready, so the first case must keep its warning.
func TestStuckThroughASecondFailure(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+channels, newReceiver()
		w.putOwner(statefulSetsResource, "shop", map[string]any{"replicas": int64(1)}, nil)
		w.loseShop()
		w.pendingShop("ContainerCreating", "")
		w.boot("node-1")
		w.run(10 * time.Minute)
		w.hang("node-3")
		w.run(20 * time.Minute)
		w.crash("node-3")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
		w.ownedPod("node-2", "shop-0", "StatefulSet", "shop", nil)
		w.run(10 * time.Minute)
		w.expectStuck("ContainerCreating")
		w.startShop()
		w.run(time.Minute)
		w.expectAlerts(stuckAlert, 0)
	})
}

// A storage lock is all that protects the data from a machine that is still on, so no alert advises removing it.
func TestNoAdviceToUnblockAWorkloadThatMayRunTwice(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+channels, newReceiver()
		w.addShop()
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(5*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		w.run(10 * time.Second)
		w.remove(podsResource, "default", "shop-0")
		w.pendingShop("ContainerCreating", "")
		w.warnShop("FailedMount", "rbd image is still being used", 0)
		w.run(10 * time.Minute)
		w.expectAlerts(stuckAlert, 0)
		if held := w.heldFor("node-1"); held == "" {
			t.Error("got no hold, want one")
		}
		w.crash("node-1")
		w.run(10 * time.Minute)
		w.expectStuck("still being used")
	})
}

func TestAnAttachmentOfABarePodOutlivesItsNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver, w.keepPods = baseConfig+channels, newReceiver(), true
		w.attachClaim("node-1", "data", storagev1.VolumeAttachmentStatus{DetachError: &storagev1.VolumeError{Message: "rpc error:\n\tnode not found"}})
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.remove(nodesResource, "", "node-1")
		w.deletePods("node-1")
		w.run(30 * time.Minute)
		w.expectStuck("rpc error: node not found")
		w.deleteAttachments("node-1")
		w.run(time.Minute)
		w.expectAlerts(stuckAlert, 0)
	})
}

// A virtual machine that KubeVirt does not restart is an open alert until someone starts or deletes it.
func TestStuckVirtualMachine(t *testing.T) {
	t.Parallel()
	manual := map[string]any{"runStrategy": "Manual"}
	started := func(w *world) {
		w.readyPod("node-3", newLauncher, "VirtualMachineInstance", "erp", nil)
		w.instanceOn("node-3", "Running")
	}
	for name, tt := range map[string]struct {
		spec map[string]any
		want string
		end  func(*world)
	}{
		"Manual, started": {manual, "its runStrategy is Manual", started},
		"Manual, halted":  {manual, "its runStrategy is Manual", func(w *world) { w.putOwner(vmsResource, "erp", map[string]any{"runStrategy": "Halted"}, nil) }},
		"Once, deleted":   {map[string]any{"runStrategy": "Once"}, "its runStrategy is Once", func(w *world) { w.remove(vmsResource, "default", "erp") }},
		"bare, recreated": {nil, "no VirtualMachine manages it", started},
		"bare, deleted":   {nil, "no VirtualMachine manages it", func(w *world) { w.remove(vmisResource, "default", "erp") }},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver = baseConfig+channels+teamChannel, newReceiver()
				w.deletePods("node-1")
				w.runVirtualMachine(tt.spec)
				w.crash("node-1")
				w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod(oldLauncher) })
				w.instanceOn("node-1", "Failed")
				w.boot("node-1")
				w.run(30 * time.Minute)
				w.expectStuck(tt.want)
				w.expectAlerts("namespace:default", 1)
				tt.end(w)
				w.run(3 * time.Minute)
				w.expectAlerts("severity:warning", 0)
			})
		})
	}
}

// The storage keeps the failed machine's lock, so the replacement never mounts its volume. The cluster's operators are
// warned, and the owners' alert stays open even after the old node is back.
func TestAWorkloadThatNeverStartsElsewhereStaysAnAlert(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.discardCalls, w.receiver = true, newReceiver()
		w.config = baseConfig + channels + "- {name: team, kind: Alertmanager, url: 'http://team.example.com', namespaces: [default]}\n"
		w.deletePods("node-1")
		w.addShop()
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
		w.ownedPod("node-3", "shop-0", "StatefulSet", "shop", nil)
		w.changePod("shop-0", func(p *corev1.Pod) {
			p.Status.Phase = corev1.PodPending
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "db", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}}}}
		})
		w.run(time.Hour)
		all, _ := w.receiver.alerts("severity:warning")
		owners, _ := w.receiver.alerts("workload:StatefulSet shop")
		if all == owners {
			t.Error("got no warning for operators after shop-0 was stuck for an hour, want one")
		}
		w.boot("node-1")
		w.run(30 * time.Minute)
		if active, ended := w.receiver.alerts("workload:StatefulSet shop"); active == 0 {
			t.Errorf("got no active and %d ended alerts for the owners, want an active one while shop-0 is down", ended)
		}
	})
}
