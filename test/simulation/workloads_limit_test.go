package simulation

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/controller/view/inspect"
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

// The list of workloads is only a report, so no limit on its length may delay the taint, or keep the case from being completed.
func TestLongListOfWorkloadsBlocksNoWrite(t *testing.T) {
	t.Parallel()
	const accepted = 64
	forEach(t, map[string]error{
		"the CRD": apierrors.NewInvalid(schema.GroupKind{Group: "nodefence.io", Kind: "FencingCase"}, "case", nil),
		"etcd":    apierrors.NewInternalError(errors.New("etcdserver: request is too large")),
	}, func(w *world, refusal error) {
		w.useDefaults("Confirm", "")
		w.discardCalls = true
		for i := range accepted + 6 {
			w.placeDeployment("analytics", fmt.Sprint("report", i), "node-1")
		}
		w.intercept(func(c call) error {
			if u, ok := c.object.(*unstructured.Unstructured); ok && c.resource == "fencingcases" {
				if all, _, _ := unstructured.NestedSlice(u.Object, "status", "workloads"); len(all) > accepted {
					return refusal
				}
			}
			return nil
		})
		w.startSettled()
		w.hang("node-1")
		w.run(2 * time.Minute)
		w.crash("node-1")
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.await(time.Minute, "evacuated", func() bool { return w.newestCase("node-1").Status.Taint.EvacuatedAt != nil })
		v := w.newViewer()
		v.want("/namespaces/analytics", `^analytics: at least \d+ workloads down`, "")
		v.want("/namespaces/shop", "may affect workloads that are not listed", "spelling") // The list may have omitted its workloads.

		w.boot("node-1")
		w.await(5*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.placeDeployment("analytics", "report0", "node-2")
		w.await(3*time.Minute, "the recovery in the closed case", func() bool {
			return slices.ContainsFunc(v.outages("analytics").Over, func(o inspect.Outage) bool { return o.Name == "report0" && o.RunsSince != nil })
		})
	})
}
