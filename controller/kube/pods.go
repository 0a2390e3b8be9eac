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

// renames are the controllers that give the next pod another name, so that they do not wait until the last
// one is gone. All others may, as a StatefulSet does.
var renamingOwners = []string{"ReplicaSet", "ReplicationController", "Job", "Node"}

// idle tells whether a pod gains nothing by leaving its node: a DaemonSet owns it, which runs it nowhere
// else; or it has finished, and nobody waits for its name. On a silent node a pod that is being deleted
// keeps it for ever.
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
