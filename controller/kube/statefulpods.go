package kube

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"

	"github.com/nodefence/nodefence/fencing"
)

// Kubernetes evicts a pod by its name. This file decides which pods nodefence can force-delete without exposing a replacement of
// the same name to such an eviction.

// StatefulPods returns the cached pods to delete before Kubernetes starts to evict, with the terminating ones first. notReadyFor is
// how long the node has been NotReady.
func (k *Cluster) StatefulPods(node string, notReadyFor time.Duration) []*corev1.Pod {
	pods, _ := k.PodsOn(node) // It fails only if the cache has no such index.
	return statefulPods(pods, k.nodeOrEmpty(node), notReadyFor)
}

func statefulPods(pods []*corev1.Pod, n *corev1.Node, notReadyFor time.Duration) []*corev1.Pod {
	var terminating, others []*corev1.Pod
	for _, p := range pods {
		switch {
		case !movesFirst(p, n):
		case p.DeletionTimestamp != nil:
			terminating = append(terminating, p)
		case !reusesName(p) || !evictionDue(p, n, notReadyFor):
			others = append(others, p)
		}
	}
	return append(terminating, others...)
}

// movesFirst must agree with the admission policy nodefence-pods. Kubernetes' Job needs the DisruptionTarget condition that only an
// eviction sets, and another pod's helper leaves with that pod.
func movesFirst(p *corev1.Pod, n *corev1.Node) bool {
	if !mustMove(p, n) || ownedBy(p, "Job", "Pod") {
		return false
	}
	if t := tolerationOf(p, ourTaint(fencing.NoExecute)); t != nil && t.TolerationSeconds != nil {
		return false
	}
	return ownedByStatefulSet(p) || len(pvcNames(p)) > 0
}

// evictionMargin allows for the time that a deletion takes, and for a late sight of the NotReady condition.
const evictionMargin = 2 * time.Second

// evictionDue reports whether Kubernetes may already have queued the pod's eviction, usually because it has tolerated an
// unreachable node for 5 minutes.
func evictionDue(p *corev1.Pod, n *corev1.Node, notReadyFor time.Duration) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(taint corev1.Taint) bool {
		if taint.Effect != corev1.TaintEffectNoExecute {
			return false
		}
		t := tolerationOf(p, taint)
		if t == nil {
			return true
		}
		return t.TolerationSeconds != nil && boundedSeconds(*t.TolerationSeconds) < notReadyFor+evictionMargin
	})
}

// tolerationOf returns the toleration that Kubernetes applies to a taint, which is the first that matches, or nil.
func tolerationOf(p *corev1.Pod, taint corev1.Taint) *corev1.Toleration {
	for i := range p.Spec.Tolerations {
		if t := &p.Spec.Tolerations[i]; t.ToleratesTaint(klog.Background(), &taint, false) {
			return t
		}
	}
	return nil
}

// reusesName reports whether a pod's replacement may get the same name. An unknown owner's may.
func reusesName(p *corev1.Pod) bool {
	renames := ownedBy(p, renamingOwners...) || ownedBy(p, "VirtualMachineInstance", "Pod")
	return len(p.OwnerReferences) > 0 && !renames && !pinned(p)
}

// forceDeletable reports whether nodefence finishes a pod's deletion under a taint with this effect. With NoExecute, a further
// eviction may be queued even for a terminating pod, because each change of the Node's taints queues one.
func forceDeletable(p *corev1.Pod, effect fencing.TaintEffect) bool {
	return lingers(p) && (effect == fencing.NoSchedule || !reusesName(p))
}
