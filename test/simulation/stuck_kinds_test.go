package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing/message"
)

// expectStuck expects one open warning for operators, which contains want.
func (w *world) expectStuck(want string) {
	w.t.Helper()
	w.expectAlerts(stuckAlert, 1)
	notices := slices.DeleteFunc(w.told.stuckNotices(), func(n message.Notice) bool { return n.Quiet && !n.Over }) // These refresh its text.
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
	const oldWeb, newWeb = "web-x2x4k", "web-bbbbb"
	for name, tt := range map[string]struct{ pod, kind, owner, replacement, want string }{
		"its name is needed":    {"shop-0", "StatefulSet", "shop", "", "finalizer example.com/backup"},
		"its replacement waits": {oldWeb, "ReplicaSet", "web", newWeb, "its containers to become ready"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.told, w.keepPods = baseConfig+channels, newReceiver(), true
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
	for _, reason := range []string{"CrashLoopBackOff", "ImagePullBackOff"} {
		t.Run(reason, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.told = baseConfig+channels, newReceiver()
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
	inWorld(t, func(w *world) {
		w.config, w.told = baseConfig+channels, newReceiver()
		w.putOwner(statefulSetsResource, "shop", map[string]any{"replicas": int64(1)}, nil)
		w.loseShop()
		w.pendingShop("ContainerCreating", "")
		w.boot("node-1")
		w.run(10 * time.Minute)
		w.hang("node-3")
		w.run(20 * time.Minute)
		w.crash("node-3")
		w.await(3*time.Minute, "left", func() bool { return !w.hasPod("shop-0") })
		w.ownedPod("node-2", "shop-0", "StatefulSet", "shop", nil)
		w.run(10 * time.Minute)
		w.expectStuck("ContainerCreating")
		w.startShop()
		w.run(time.Minute)
		w.expectAlerts(stuckAlert, 0)
	})
}

// A storage lock is all that protects the data from a machine that is still on, so nobody is asked to fix it.
func TestNoAdviceToUnblockAWorkloadThatMayRunTwice(t *testing.T) {
	inWorld(t, func(w *world) {
		w.config, w.told = baseConfig+channels, newReceiver()
		w.shop()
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
			t.Error("the case is not held")
		}
		w.crash("node-1")
		w.run(10 * time.Minute)
		w.expectStuck("still being used")
	})
}

func TestAnAttachmentOfABarePodOutlivesItsNode(t *testing.T) {
	inWorld(t, func(w *world) {
		w.config, w.told, w.keepPods = baseConfig+channels, newReceiver(), true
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
				w.config, w.told = baseConfig+channels+teamChannel, newReceiver()
				w.deletePods("node-1")
				w.runVirtualMachine(tt.spec)
				w.crash("node-1")
				w.await(3*time.Minute, "left", func() bool { return !w.hasPod(oldLauncher) })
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
