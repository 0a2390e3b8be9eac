package simulation

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// hangGuestHostUntilEviction hangs the node of a virtual machine until Kubernetes evicts its pods. The launcher pod stays
// terminating, so KubeVirt starts nothing. The pod for hot-plugged volumes has no grace period, and disappears.
func hangGuestHostUntilEviction(w *world) {
	w.deletePods("node-1")
	w.deleteAttachments("node-1")
	w.runVirtualMachine(map[string]any{"runStrategy": "Always"})
	w.hang("node-1")
	w.run(350 * time.Second)
	w.changePod(oldLauncher, func(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{Time: time.Now()} })
	w.remove(podsResource, "default", "hp-volume-k9k9k")
	w.run(time.Minute)
}

func TestHotplugPodIsNoSplitBrain(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		hangGuestHostUntilEviction(w)
		w.expectNoSplitBrain("node-1")
	})
}

// Once the launcher pod is gone too, KubeVirt starts a second instance.
func TestRemovedLauncherIsASplitBrain(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		hangGuestHostUntilEviction(w)
		w.remove(podsResource, "default", oldLauncher)
		w.awaitSplitBrain()
	})
}

// The target of a live migration loses power. The guest keeps running on the source, so its owners have no outage.
func TestLostMigrationTargetIsNoOutage(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.putOwner(vmsResource, "erp", map[string]any{"runStrategy": "Always"}, nil)
		w.instanceOn("node-2", "Running")
		w.readyPod("node-2", oldLauncher, "VirtualMachineInstance", "erp", nil)
		w.readyPod("node-1", newLauncher, "VirtualMachineInstance", "erp", nil)
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.run(3 * time.Minute)
		if o := w.workload("node-1", "erp"); o != nil {
			w.t.Errorf("the case records the outage %+v, want none", o)
		}
	})
}
