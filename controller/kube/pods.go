package kube

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const daemonSet = "DaemonSet"

func ownedByDaemonSet(p *corev1.Pod) bool { return ownedBy(p, daemonSet) }

// renamingOwners give a replacement pod a new name, so they do not wait for the old pod's deletion.
// Any other owner may wait, as a StatefulSet does.
var renamingOwners = []string{"ReplicaSet", "ReplicationController", "Job", "Node"}

// idle reports whether failing a pod over gains nothing: it belongs to a DaemonSet, or it has
// finished and no owner is waiting for its name. A terminating pod on an unresponsive node keeps
// its name indefinitely.
func idle(p *corev1.Pod) bool {
	if ownedByDaemonSet(p) {
		return true
	}
	awaited := p.DeletionTimestamp != nil && slices.ContainsFunc(p.OwnerReferences, func(o metav1.OwnerReference) bool { return !slices.Contains(renamingOwners, o.Kind) })
	return finished(p) && !awaited
}

// spent reports whether a pod has finished and is waiting at most for finalizers, which no taint removes.
func spent(p *corev1.Pod) bool {
	return finished(p) && p.DeletionTimestamp != nil && (idle(p) || !lingers(p))
}

// pinned reports whether a pod cannot be replaced on another node, because it is a DaemonSet's or a static pod.
func pinned(p *corev1.Pod) bool { return ownedByDaemonSet(p) || ownedBy(p, "Node") }

func ownedBy(p *corev1.Pod, kinds ...string) bool {
	return slices.ContainsFunc(p.OwnerReferences, func(o metav1.OwnerReference) bool { return slices.Contains(kinds, o.Kind) })
}

// exclusive reports whether a pod may do harm if it runs beside its replacement. A replica without a claim cannot:
// Kubernetes replaces it without waiting anyway.
func exclusive(p *corev1.Pod) bool {
	replica := ownedBy(p, "ReplicaSet", "ReplicationController") && len(pvcNames(p)) == 0
	return !finished(p) && !pinned(p) && !replica
}

func finished(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
}
