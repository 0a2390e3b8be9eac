package kube

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestIdle checks that a finished pod needs no failover, unless it is being deleted and its controller is waiting to
// reuse its name.
func TestIdle(t *testing.T) {
	for _, k := range []struct {
		owner    string
		phase    corev1.PodPhase
		deleting bool
		want     bool
	}{
		{"StatefulSet", corev1.PodRunning, true, false},
		{"StatefulSet", corev1.PodFailed, false, true},
		{"StatefulSet", corev1.PodFailed, true, false},
		{"VirtualMachineInstance", corev1.PodSucceeded, true, false},
		{"ReplicaSet", corev1.PodFailed, true, true},
		{"Job", corev1.PodSucceeded, true, true},
		{"", corev1.PodSucceeded, true, true},
		{"DaemonSet", corev1.PodRunning, true, true},
	} {
		yes, p := true, &corev1.Pod{Status: corev1.PodStatus{Phase: k.phase}}
		if k.owner != "" {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: k.owner, Controller: &yes}}
		}
		if k.deleting {
			p.DeletionTimestamp = &metav1.Time{}
		}
		slim := newCachedPod(p).pod()
		for what, pod := range map[string]*corev1.Pod{"live": p, "cached": slim} {
			if got := idle(pod); got != k.want {
				t.Errorf("%s pod of a %q, %s, being deleted %t: got idle %t, want %t", what, k.owner, k.phase, k.deleting, got, k.want)
			}
		}
	}
}
