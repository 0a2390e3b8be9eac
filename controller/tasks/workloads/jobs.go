package workloads

import (
	"context"
	"slices"
	"sync/atomic"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube/ownerkind"
	"github.com/nodefence/nodefence/fencing"
)

// dropAwaitedPods removes from o.Workloads.Replaceable the pods whose Job waits until they have failed. The Jobs are read
// once per case, in the background, and no pod counts until then.
func (t *Tracker) dropAwaitedPods(o *fencing.Observation) {
	w, node := &o.Workloads, o.Node.Name
	due := func(u fencing.VolumeUser) bool { return w.VolumesKnown || !u.DeletedAt.IsZero() }
	if !slices.ContainsFunc(w.Replaceable, due) {
		return
	}
	found := &t.volumeClaims.of(node).awaited
	if found.begun.CompareAndSwap(false, true) {
		t.query(node, func(ctx context.Context) { found.pods.Store(new(t.readAwaitedPods(ctx, node))) })
	}
	awaited := found.pods.Load()
	w.Replaceable = slices.DeleteFunc(w.Replaceable, func(u fencing.VolumeUser) bool { return awaited == nil || slices.Contains(*awaited, u.Pod) })
}

// awaitedPods is the result of that query for one node.
type awaitedPods struct {
	begun atomic.Bool
	pods  atomic.Pointer[[]string]
}

// readAwaitedPods returns those pods. The permission to read Jobs is optional, and an unreadable Job is assumed to
// replace its pods immediately, which is the default.
func (t *Tracker) readAwaitedPods(ctx context.Context, node string) (names []string) {
	pods, err := t.Kube.LivePods(ctx, node, "0")
	if err != nil {
		return nil
	}
	for _, pod := range pods {
		by := metav1.GetControllerOfNoCopy(pod.Pod)
		if ownerkind.Of(by) != "Job" || !pod.Moves {
			continue
		}
		job, err := t.readOwner(ctx, by.Kind, pod.Namespace, by.Name)
		if err == nil && job.Spec.PodReplacementPolicy == string(batchv1.Failed) {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
	}
	return names
}
