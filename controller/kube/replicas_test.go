package kube

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/fencing"
)

// TestFamily checks that a replacement pod is recognised by its name for each kind of controller, and that another
// workload's pod is not mistaken for it.
func TestFamily(t *testing.T) {
	long := "a-name-that-is-so-long-that-it-has-to-be-cut-by-the-api-se" // 58 characters
	for _, c := range []struct {
		kind, lost, next string
		same             bool
	}{
		{"StatefulSet", "db-0", "db-0", true},
		{"StatefulSet", "db-0", "db-1", false},
		{"StatefulSet.apps.kruise.io", "db-0", "db-1", false},
		{"Pod", "tool", "tool", true},
		{"Pod", "tool-0", "tool-1", false},
		{"Deployment", "web-5d4f8c7b9-x2x4k", "web-5d4f8c7b9-bbbbb", true},
		{"Deployment", "web-5d4f8c7b9-x2x4k", "web-6c8d9f7b5-zzzzz", true}, // after a rollout
		{"Deployment", "web-5d4f8c7b9-x2x4k", "web-api-5d4f8c7b9-x2x4k", false},
		{"Deployment", "web-5d4f8c7b9-x2x4k", "web-0", false},
		{"ReplicaSet", "old-x2x4k", "old-bbbbb", true},
		{"Job", "backup-x2x4k", "backup-bbbbb", true},
		{"Job", "backup-x2x4k", "backups-bbbbb", false},
		{"Job", long + "x2x4k", long + "bbbbb", true},
		{"VirtualMachineInstance", "virt-launcher-vm-x2x4k", "virt-launcher-vm-bbbbb", true},
		{"Cluster", "pg-1", "pg-4", true},
	} {
		f := familyOf(c.kind, "shop", c.lost)
		next := familiesOf("shop", c.next)
		if got := slices.Contains(next[:], f); got != c.same {
			t.Errorf("%s: %s can replace %s: got %t, want %t", c.kind, c.next, c.lost, got, c.same)
		}
		if other := familiesOf("other", c.next); slices.Contains(other[:], f) {
			t.Errorf("%s: a pod in another namespace counts as the replacement of %s", c.kind, c.lost)
		}
	}
}

// BenchmarkReplicas looks for the workloads of 500 nodes among 100,000 pods.
func BenchmarkReplicas(b *testing.B) {
	k := &Cluster{
		Pods:  cache.NewSharedIndexInformer(&cache.ListWatch{}, &corev1.Pod{}, 0, cache.Indexers{}),
		Nodes: cache.NewSharedIndexInformer(&cache.ListWatch{}, &corev1.Node{}, 0, cache.Indexers{}),
	}
	var lost []Lost
	for i := range 100_000 {
		node := fmt.Sprintf("node-%d", i%5000)
		name := fmt.Sprintf("db%d-0", i)
		if err := k.Pods.GetStore().Add(newCachedPod(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Spec: corev1.PodSpec{NodeName: node}})); err != nil {
			b.Fatal(err)
		}
		if i%5000 < 500 {
			lost = append(lost, Lost{Node: node, WorkloadOutage: fencing.WorkloadOutage{Kind: "StatefulSet", Namespace: "shop", Name: name[:len(name)-2], Pods: fencing.NamesOf([]string{name})}})
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		if found := k.Replicas(lost); found[0].Left {
			b.Fatal("a pod was not found")
		}
	}
}

// memberOfDB returns a pod of the StatefulSet db, as Kubernetes shows it after its node has failed.
func memberOfDB(name, node string, worked bool) *corev1.Pod {
	p := realisticPod("StatefulSet", "nothing", corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}})
	p.Name, p.Spec.NodeName, p.OwnerReferences[0].Name = name, node, "db"
	if worked {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionTrue}}
	}
	return p
}

func TestOnlyPodsThatWorkedMustBeReplaced(t *testing.T) {
	for _, k := range []struct {
		worked  [3]bool
		want    []string
		unready bool
	}{
		{[3]bool{true, true, true}, []string{"db-0", "db-1", "db-2"}, false},
		{[3]bool{false, true, false}, []string{"db-1"}, false},
		{[3]bool{true, false, true}, []string{"db-0", "db-2"}, false},
		{[3]bool{}, []string{"db-0", "db-1", "db-2"}, true},
	} {
		var pods []corev1.Pod
		for i, worked := range k.worked {
			pods = append(pods, *memberOfDB(fmt.Sprint("db-", i), "node-1", worked))
		}
		got := lostWorkloads(pods)
		if len(got) != 1 || !slices.Equal(got[0].Pods.First, k.want) || got[0].Claims != len(k.want) || got[0].Unready != k.unready {
			t.Errorf("%v: got %+v, want the pods %q with their claims, and unready %t", k.worked, got, k.want, k.unready)
		}
	}
}

// Two nodes fail together. The workload need not regain the broken pod of the other node either.
func TestBrokenPodOfAnotherFailedNodeIsNotAwaited(t *testing.T) {
	k := clusterWithPods(t, time.Now(), memberOfDB("db-1", "node-2", true), memberOfDB("db-2", "node-2", false))
	lost := Lost{Node: "node-1", WorkloadOutage: fencing.WorkloadOutage{Kind: "Cluster", Namespace: "system", Pods: fencing.NamesOf([]string{"db-0"})}}
	if got := k.Replicas([]Lost{lost})[0].Others; got != 1 {
		t.Errorf("got %d pods elsewhere, want 1", got)
	}
}

// The Deployment has lost a replica with node-1. Every node but "healthy" has failed, and its newest template has never worked.
func TestReplicaAndItsReplacementCountOnce(t *testing.T) {
	pod := func(name, node string, works, terminating bool) *corev1.Pod {
		p := realisticPod("ReplicaSet", "nothing")
		p.Name, p.Spec.NodeName = "web-"+name, node
		if works {
			p.Status.Conditions = readyMark
		}
		if terminating {
			p.DeletionTimestamp = new(metav1.Now())
		}
		return p
	}
	evicted, broken := pod("7d9c5-bbbbb", "node-1", true, true), pod("5c8d7-bbbbb", "healthy", false, false)
	peer := pod("7d9c5-ccccc", "healthy", true, false)
	for name, k := range map[string]struct {
		pods      []*corev1.Pod
		elsewhere int
	}{
		"not evicted":           {[]*corev1.Pod{pod("7d9c5-bbbbb", "node-1", true, false), broken, peer}, 1},
		"the replacement runs":  {[]*corev1.Pod{evicted, broken, peer, pod("7d9c5-ddddd", "healthy", true, false)}, 1},
		"the replacement waits": {[]*corev1.Pod{evicted, broken, peer, pod("7d9c5-ddddd", "healthy", false, false)}, 1},
		"no other pod":          {[]*corev1.Pod{evicted}, 0},
		"an earlier failure":    {[]*corev1.Pod{pod("7d9c5-bbbbb", "node-1", true, false), broken, peer, pod("7d9c5-ddddd", "node-2", true, true)}, 1},
	} {
		cluster := clusterWithPods(t, time.Now(), k.pods...)
		healthy := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "healthy"}}
		healthy.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		if err := cluster.Nodes.GetStore().Add(healthy); err != nil {
			t.Fatal(err)
		}
		lost := Lost{Node: "node-1", WorkloadOutage: fencing.WorkloadOutage{Kind: deployment, Namespace: "system", Pods: fencing.NamesOf([]string{evicted.Name})}}
		if got := cluster.Replicas([]Lost{lost})[0].Others; got != k.elsewhere {
			t.Errorf("%s: got %d other replicas, want %d", name, got, k.elsewhere)
		}
	}
}
