package kube

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const daemonSet = "DaemonSet"

func ownedByDaemonSet(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == daemonSet })
}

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

func finished(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
}
