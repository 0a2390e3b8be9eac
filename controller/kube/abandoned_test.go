package kube

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/fencing"
)

// clusterWithPods returns a cluster without Nodes whose clock stands at now.
func clusterWithPods(t *testing.T, now time.Time, pods ...*corev1.Pod) *Cluster {
	t.Helper()
	k := &Cluster{
		clock: clock.New(func() time.Time { return now }),
		Pods:  cache.NewSharedIndexInformer(&cache.ListWatch{}, &corev1.Pod{}, 0, cache.Indexers{NodeIndex: podNode}),
		Nodes: cache.NewSharedIndexInformer(&cache.ListWatch{}, &corev1.Node{}, 0, cache.Indexers{}),
	}
	k.deletions.byNode = map[string]map[types.UID]deletion{}
	for _, p := range pods {
		if err := k.Pods.GetStore().Add(newCachedPod(p)); err != nil {
			t.Fatal(err)
		}
		k.deletions.replace(nil, newCachedPod(p), now)
	}
	return k
}

func TestWhichTerminatingPodsStopCounting(t *testing.T) {
	now := time.Date(2020, time.March, 1, 0, 0, 0, 0, time.UTC) // By the system's clock, every pod here is years old.
	const day = 24 * time.Hour
	for name, k := range map[string]struct {
		pod     *corev1.Pod
		overdue time.Duration
		counts  bool
	}{
		"a replica after a day":   {realisticPod("ReplicaSet", "nothing"), day, false},
		"a replica within a day":  {realisticPod("ReplicaSet", "nothing"), day - time.Second, true},
		"a replica with a claim":  {realisticPod("ReplicaSet", "nothing", corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}), 30 * day, true},
		"a replica with NFS":      {realisticPod("ReplicaSet", "nothing", corev1.VolumeSource{NFS: &corev1.NFSVolumeSource{}}), 30 * day, true},
		"a StatefulSet's pod":     {realisticPod("StatefulSet", "nothing"), 30 * day, true},
		"a Job's pod":             {realisticPod("Job", "nothing"), 30 * day, true},
		"a ReplicationController": {realisticPod("ReplicationController", "nothing"), 30 * day, true},
	} {
		k.pod.Spec.NodeName, k.pod.DeletionTimestamp = "node-1", new(metav1.NewTime(now.Add(-k.overdue)))
		cluster := clusterWithPods(t, now, k.pod)
		w := workloadsAt(now, fencing.NoExecute, &corev1.Node{}, []*corev1.Pod{k.pod}, nil, nil)
		lost := Lost{Node: "node-1", WorkloadOutage: fencing.WorkloadOutage{Kind: "Pod", Namespace: k.pod.Namespace, Pods: fencing.NamesOf([]string{k.pod.Name})}}
		for where, got := range map[string]bool{
			"NothingToMove": !w.NothingToMove(), "Gone": !w.Gone(), "Empty": !cluster.Empty("node-1"),
			"OverduePods": len(cluster.OverduePods("node-1", now)) > 0, "HasOverduePod": cluster.HasOverduePod("node-1", now),
			"Replicas": !cluster.Replicas([]Lost{lost})[0].Left, "a live list": len(withoutAbandoned([]corev1.Pod{*k.pod}, now)) > 0,
		} {
			if got != k.counts {
				t.Errorf("%s: got that it counts for %s: %t, want %t", name, where, got, k.counts)
			}
		}
	}
}
