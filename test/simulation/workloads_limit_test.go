package simulation

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// warnsAmongManyWorkloads fails a node with the given number of stateless Deployments, and one more that has a volume. All of them get a
// replacement, but if blocked is set, that volume cannot be mounted. It reports whether the operators were warned.
func warnsAmongManyWorkloads(w *world, others int, blocked bool) bool {
	const hash = "7d9c6b5f4"
	w.config, w.receiver, w.discardCalls = baseConfig+initSettings+channels, newReceiver(), true
	place := func(node, suffix string) {
		add := func(name string) {
			w.readyPod(node, name+"-"+hash+suffix, "ReplicaSet", name+"-"+hash, map[string]string{"pod-template-hash": hash})
		}
		for i := range others {
			add(fmt.Sprintf("app%03d", i))
		}
		add("wiki")
		w.changePod("wiki-"+hash+suffix, func(p *corev1.Pod) {
			claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "wiki"}
			p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
			if blocked && node != "node-1" {
				waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}}
				p.Status = corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{Name: "wiki", State: waiting}}}
			}
		})
	}
	place("node-1", "-bbbbb")
	w.startSettled()
	w.crash("node-1")
	w.await(3*time.Minute, "the old pods deleted", func() bool { return !w.hasPod("wiki-" + hash + "-bbbbb") })
	place("node-2", "-ccccc")
	w.run(15 * time.Minute)
	return w.operatorsWarned("node-1", fencing.Warning)
}

// A workload whose volume blocks it pages, however many other workloads its node had. Their number alone is no reason to page.
func TestWorkloadWithAVolumeIsFollowedBeyondTheLimit(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"blocked": true, "running": false}, func(w *world, blocked bool) {
		if got := warnsAmongManyWorkloads(w, fencing.MaxOutages+6, blocked); got != blocked {
			w.t.Errorf("got a warning: %t, want %t", got, blocked)
		}
	})
}
