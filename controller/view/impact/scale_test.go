//go:build nightly

package impact

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// largeCluster returns a cluster with three zones and five pods per workload. A third of the workloads use anti-affinity, a
// third use topology spread, and a tenth have local disks. filled is the percentage of CPU that is requested.
func largeCluster(nodes, pods, filled int) *Snapshot {
	s := NewSnapshot()
	for i := range nodes {
		name := fmt.Sprintf("node-%d", i)
		s.AddNode(&corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name, corev1.LabelTopologyZone: fmt.Sprint(i % 3)}},
			Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{
				corev1.ResourceCPU: resource.MustParse("20"), corev1.ResourceMemory: resource.MustParse("64Gi"), corev1.ResourcePods: resource.MustParse("110"),
			}},
		})
	}
	each := resource.NewMilliQuantity(int64(nodes*20_000/pods*filled/100), resource.DecimalSI)
	for i := range pods {
		app := i / 5
		name := fmt.Sprintf("app-%d", app)
		p := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: fmt.Sprintf("team-%d", app%500), Name: fmt.Sprintf("%s-%d", name, i), Labels: map[string]string{"app": name}},
			Spec: corev1.PodSpec{
				// A stride that is coprime with the number of nodes fills them evenly.
				NodeName:   fmt.Sprintf("node-%d", i*1237%nodes),
				Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: *each}}}},
			},
		}
		switch {
		case app%3 == 0:
			antiAffinityTo(name, corev1.LabelHostname)(p)
		case app%3 == 1:
			spreadBy(corev1.LabelTopologyZone)(p)
		}
		if app%10 == 0 {
			w := &testCluster{}
			w.disk(p.Name, corev1.LabelHostname, p.Spec.NodeName)
			w.volumes[0].Spec.ClaimRef.Namespace = p.Namespace
			s.AddVolume(w.volumes[0])
			claims(p.Name)(p)
		}
		s.AddPod(p, fencing.Owner{Kind: "StatefulSet", Name: p.Namespace + "/" + name})
	}
	return s
}

// cpuTime returns the CPU time of this process, which does not depend on other load on the host.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		t.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// TestScale analyses the loss of each of 5,000 nodes, which takes seconds. A rule that is quadratic in the number of pods
// would need hours, and exceed the timeout of go test.
func TestScale(t *testing.T) {
	for _, filled := range []int{60, 100} {
		t.Run(fmt.Sprintf("%d %% requested", filled), func(t *testing.T) {
			begin := cpuTime(t)
			s := largeCluster(5000, 100_000, filled)
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			t.Logf("built in %s, %d MB", (cpuTime(t) - begin).Round(time.Millisecond), m.HeapAlloc>>20)
			begin = cpuTime(t)
			workloads := 0
			gone := 0
			for loss := range s.LoseEach() {
				workloads += len(loss.Workloads)
				gone += loss.Count(Fewer)
			}
			took := cpuTime(t) - begin
			t.Logf("%d workloads affected, %d permanently, in %s", workloads, gone, took.Round(time.Millisecond))
			if workloads != 100_000 || gone < 10_000 {
				t.Errorf("got %d affected workloads, %d permanently; want 100000 and at least 10000", workloads, gone)
			}
		})
	}
}
