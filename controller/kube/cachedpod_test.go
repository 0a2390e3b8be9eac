package kube

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/fencing"
)

func typicalPod(name string) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: "of-the-pod"}, Spec: corev1.PodSpec{NodeName: "node-1"}}
	for _, key := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, TolerationSeconds: ptr.To[int64](300)})
	}
	return p
}

// TestCachedPodMatchesFullPod checks that a cached pod is classified like the full pod, for every combination
// of the relevant traits (S10, S16).
func TestCachedPodMatchesFullPod(t *testing.T) {
	runBy := func(kind string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Controller: ptr.To(true)}}
		}
	}
	tolerates := func(seconds *int64) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists, TolerationSeconds: seconds}}
		}
	}
	traits := []func(*corev1.Pod){
		runBy("StatefulSet"), runBy("Job"), runBy("DaemonSet"), tolerates(nil), tolerates(new(int64)),
		func(p *corev1.Pod) { p.DeletionTimestamp = ptr.To(metav1.Unix(1000, 0)) },
		func(p *corev1.Pod) { p.DeletionGracePeriodSeconds = new(int64) },
		func(p *corev1.Pod) { p.Status.Phase = corev1.PodFailed },
		func(p *corev1.Pod) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: "True"}}
		},
		func(p *corev1.Pod) { p.Status.InitContainerStatuses = []corev1.ContainerStatus{{}} },
		func(p *corev1.Pod) {
			p.Spec.Volumes = []corev1.Volume{{Name: "data"}, {Name: "scratch"}, {Name: "token"}}
			p.Spec.Volumes[0].PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "disk"}
			p.Spec.Volumes[1].Ephemeral = &corev1.EphemeralVolumeSource{}
		},
	}
	judged := func(p *corev1.Pod) []any {
		return []any{p.UID, p.Spec.NodeName, stays(p, fencing.NoExecute), lingers(p), idle(p), podReady(p), pvcNames(p), volumeUser(p, EvictionTaint(fencing.ReadyUnknown))}
	}
	for chosen := range 1 << len(traits) {
		p := typicalPod("db-0")
		for i, give := range traits {
			if chosen&(1<<i) != 0 {
				give(p)
			}
		}
		if diff := cmp.Diff(judged(p), judged(newCachedPod(p).pod())); diff != "" {
			t.Fatalf("traits %b (-whole +cached):\n%s", chosen, diff)
		}
	}
}

func TestCachedPodIsSmall(t *testing.T) {
	const pods, most = 20_000, 400
	live := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	store := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{NodeIndex: podNode, roleIndex: podRoles})
	before := live()
	for i := range pods {
		new(Cluster).addToCache(trimPod, store.Add, typicalPod(fmt.Sprint("db-", i)))
	}
	each := (live() - before) / pods
	if kept := len(store.List()); kept != pods || each > most {
		t.Errorf("%d pods take %d bytes each, want %d with %d at most", kept, each, pods, most)
	}
}
