package kube

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

func TestWhichPodsLeaveFirst(t *testing.T) {
	claim := func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
	}
	tolerating := func(key string, seconds *int64) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, TolerationSeconds: seconds})
		}
	}
	pod := func(name, owner string, changes ...func(*corev1.Pod)) *corev1.Pod {
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, OwnerReferences: []metav1.OwnerReference{{Kind: owner, Controller: new(true)}}}}
		for _, change := range append(changes, tolerating(corev1.TaintNodeUnreachable, new(int64(300)))) {
			change(p)
		}
		return newCachedPod(p).pod()
	}
	pods := []*corev1.Pod{
		pod("database", "StatefulSet"),
		pod("wiki", "ReplicaSet", claim),
		pod("launcher", "VirtualMachineInstance", claim),
		pod("postgres", "Cluster", claim),
		pod("terminating", "StatefulSet", func(p *corev1.Pod) { p.DeletionTimestamp = new(metav1.Now()) }),
		pod("web", "ReplicaSet"),
		pod("broker", "StrimziPodSet"),
		pod("job", "Job", claim),
		pod("helper", "Pod", claim),
		pod("daemon", "DaemonSet", claim),
		pod("finished", "ReplicaSet", claim, func(p *corev1.Pod) { p.Status.Phase = corev1.PodFailed }),
		pod("tolerant", "StatefulSet", tolerating("", nil)),
		pod("timed", "StatefulSet", tolerating(OutOfServiceTaint, new(int64(60)))),
	}
	n := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}}}}
	for notReadyFor, want := range map[time.Duration][]string{
		time.Minute:     {"terminating", "database", "wiki", "launcher", "postgres"},
		5 * time.Minute: {"terminating", "wiki", "launcher"},
	} {
		var got []string
		for _, p := range statefulPods(pods, n, notReadyFor) {
			got = append(got, p.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %s, got %v, want %v", notReadyFor, got, want)
		}
	}
}

// The API server rejects a second taint with the same key and effect.
func TestForeignNoExecuteEndsTheDeferral(t *testing.T) {
	added := metav1.Now()
	since := added.UTC().Format(time.RFC3339)
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{CaseAnnotation: "case", SinceAnnotation: since, deferredAnnotation: since}},
		Spec:       corev1.NodeSpec{Taints: []corev1.Taint{{Key: OutOfServiceTaint, Effect: corev1.TaintEffectNoSchedule, TimeAdded: &added}}},
	}
	for _, want := range []bool{true, false} {
		if got := taintFacts(n); got.Deferred != want || got.Effect != fencing.NoExecute {
			t.Errorf("with the taints %v, got %+v, want NoExecute and deferred: %t", n.Spec.Taints, got, want)
		}
		n.Spec.Taints = append(n.Spec.Taints, ourTaint(fencing.NoExecute))
	}
}
