package kube

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
)

type podTrait func(*corev1.Pod)

// countedPod returns a Ready pod of the Deployment web, which was created a week ago.
func countedPod(node string, traits ...podTrait) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", CreationTimestamp: metav1.NewTime(time.Now().Add(-7 * 24 * time.Hour))},
		Spec:       corev1.PodSpec{NodeName: node},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: readyMark},
	}
	for _, give := range append([]podTrait{ofReplicaSet("web", "7d9c6b5f4")}, traits...) {
		give(p)
	}
	return p
}

func ofReplicaSet(deployment, hash string) podTrait {
	return func(p *corev1.Pod) {
		p.GenerateName, p.Labels = deployment+"-"+hash+"-", map[string]string{"pod-template-hash": hash}
		p.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Name: deployment + "-" + hash, Controller: new(true)}}
	}
}

// cacheWithNamedPods returns a cluster whose cache has the pods, each with a name of its own.
func cacheWithNamedPods(pods []*corev1.Pod) *Cluster {
	k := &Cluster{Pods: cache.NewSharedIndexInformer(nil, &corev1.Pod{}, 0, cache.Indexers{NodeIndex: podNode, unsettledIndex: podUnsettled})}
	for i, p := range pods {
		p.Name = p.GenerateName
		for range randomLength {
			p.Name, i = p.Name+letters[i%len(letters):][:1], i/len(letters)
		}
		k.addToCache(trimPod, k.Pods.GetStore().Add, p)
	}
	return k
}

func TestWhichPodsAreCounted(t *testing.T) {
	of := func(kind string) podTrait { return func(p *corev1.Pod) { p.OwnerReferences[0].Kind = kind } }
	in := func(phase corev1.PodPhase) podTrait { return func(p *corev1.Pod) { p.Status.Phase = phase } }
	evicted := func(ago time.Duration) podTrait {
		return func(p *corev1.Pod) {
			p.DeletionTimestamp, p.DeletionGracePeriodSeconds = new(metav1.NewTime(time.Now().Add(10*time.Minute-ago))), new(int64(600))
		}
	}
	recent := func(p *corev1.Pod) { p.CreationTimestamp = metav1.NewTime(time.Now().Add(-59 * time.Minute)) }
	unready := func(p *corev1.Pod) { p.Status.Conditions = nil }
	withVolume := func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{NFS: &corev1.NFSVolumeSource{}}}}
	}
	type pods = []*corev1.Pod
	pod, rolledOut := countedPod, ofReplicaSet("web", "5c5c5c5c5")
	stuck := func(traits ...podTrait) *corev1.Pod { return pod("dead", append(traits, evicted(time.Hour))...) }
	count := func(total, ready, onFailed, unscheduled, stranded int) *PodCount {
		c := &PodCount{Total: total, Ready: ready, OnFailedNodes: onFailed, Unscheduled: unscheduled}
		if stranded > 0 {
			c.Stranded = map[string]int{"dead": stranded}
		}
		return c
	}
	for name, tt := range map[string]struct {
		pods pods
		want *PodCount
	}{
		"Ready":                         {pods{pod("up")}, count(1, 1, 0, 0, 0)},
		"crashing":                      {pods{pod("up", unready)}, count(1, 0, 0, 0, 0)},
		"Ready before it has started":   {pods{pod("up", in(corev1.PodPending))}, count(1, 0, 0, 0, 0)},
		"unscheduled":                   {pods{pod("", unready, in(corev1.PodPending))}, count(1, 0, 0, 1, 0)},
		"Ready on a failed node":        {pods{pod("dead")}, count(1, 0, 1, 0, 1)},
		"unable to run elsewhere":       {pods{pod("dead", of("DaemonSet")), pod("dead", of("Node")), pod("dead", of("Pod"))}, count(3, 0, 3, 0, 0)},
		"finished":                      {pods{pod("up", in(corev1.PodSucceeded)), pod("dead", in(corev1.PodFailed)), stuck(of("Job"), in(corev1.PodFailed))}, count(0, 0, 0, 0, 0)},
		"finished, but keeping a name":  {pods{stuck(of("StatefulSet"), in(corev1.PodFailed))}, count(1, 0, 1, 0, 1)},
		"in another namespace":          {pods{pod("dead", func(p *corev1.Pod) { p.Namespace = "bank" })}, count(0, 0, 0, 0, 0)},
		"replaced on a working node":    {pods{pod("up", evicted(0))}, count(0, 0, 0, 0, 0)},
		"terminating in a StatefulSet":  {pods{pod("up", of("StatefulSet"), evicted(0))}, count(1, 0, 0, 0, 0)},
		"abandoned":                     {pods{pod("dead", evicted(25*time.Hour))}, count(0, 0, 0, 0, 0)},
		"no replacement":                {pods{stuck()}, count(1, 0, 1, 0, 1)},
		"a Ready replacement":           {pods{stuck(), pod("up", recent)}, count(2, 1, 1, 0, 0)},
		"a replacement and a volume":    {pods{stuck(withVolume), pod("up", recent)}, count(2, 1, 1, 0, 1)},
		"only an older replica":         {pods{stuck(), pod("up")}, count(2, 1, 1, 0, 1)},
		"one replacement for two":       {pods{stuck(), stuck(), pod("up", recent)}, count(3, 1, 2, 0, 2)},
		"a Pending replacement":         {pods{stuck(), pod("up", recent), pod("", recent, unready)}, count(3, 1, 1, 1, 1)},
		"a replacement that has failed": {pods{stuck(), pod("dead", recent)}, count(2, 0, 2, 0, 2)},
		"another workload's new pod":    {pods{stuck(), pod("up", recent, ofReplicaSet("api", "7d9c6b5f4"))}, count(2, 1, 1, 0, 1)},
		"a later rollout":               {pods{stuck(), pod("up", recent, rolledOut), pod("up", recent, rolledOut, unready)}, count(3, 1, 1, 0, 0)},
	} {
		k := cacheWithNamedPods(tt.pods)
		for _, namespace := range []string{"shop", ""} { // The whole cluster is counted from the indexes.
			want := tt.want
			if namespace == "" && tt.pods[0].Namespace != "shop" {
				want = count(1, 0, 1, 0, 1)
			}
			if diff := cmp.Diff(want, k.CountPods(namespace, map[string]bool{"up": true}), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("%s, namespace %q (-want +got):\n%s", name, namespace, diff)
			}
		}
	}
}

// BenchmarkCountPods counts 150,000 pods on 5,000 nodes, of which a tenth have failed.
func BenchmarkCountPods(b *testing.B) {
	var pods []*corev1.Pod
	working := map[string]bool{}
	for i := range 150_000 {
		node := fmt.Sprint("node-", i%5000)
		pods, working[node] = append(pods, countedPod(node)), i%10 > 0
	}
	k := cacheWithNamedPods(pods)
	for b.Loop() {
		if got := k.CountPods("", working); got.Ready != 135_000 {
			b.Fatalf("got %d Ready pods, want 135,000", got.Ready)
		}
	}
}
