package statefulpods_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/failover/statefulpods"
	"github.com/nodefence/nodefence/controller/kube"
)

// taintedNode is a node with a deferred taint, whose API server takes 300 ms for each call.
type taintedNode struct {
	deleter *statefulpods.Deleter
	mu      sync.Mutex
	pods    statefulpods.Pods
	calls   []string
}

// expectCalls runs the steps in virtual time, and checks the calls that the deletions have made by their end.
func expectCalls(t *testing.T, name string, want []string, steps func(*taintedNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var tasks sync.WaitGroup
		n := &taintedNode{}
		n.deleter = statefulpods.New(&statefulpods.Deleter{
			Now:        time.Now,
			Pods:       n.cached,
			Check:      func(context.Context, string) (bool, error) { return true, nil },
			Mark:       func(context.Context, *corev1.Pod, time.Duration) error { n.call("patch"); return nil },
			Delete:     func(context.Context, *corev1.Pod) error { n.call("delete"); return nil },
			Wake:       func(string) {},
			Background: func(task func(context.Context)) { tasks.Go(func() { task(t.Context()) }) },
			Log:        zap.NewNop(),
		})
		steps(n)
		tasks.Wait()
		if !slices.Equal(n.calls, want) {
			t.Errorf("%s: got the calls %q, want %q", name, n.calls, want)
		}
	})
}

func (n *taintedNode) cached(string) statefulpods.Pods {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pods
}

func (n *taintedNode) call(verb string) {
	n.mu.Lock()
	n.calls = append(n.calls, verb)
	n.mu.Unlock()
	time.Sleep(300 * time.Millisecond)
}

// cache makes the pod the node's only one.
func (n *taintedNode) cache(pod *corev1.Pod, evictionDue bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pods = statefulpods.Pods{All: []*corev1.Pod{pod}}
	if !evictionDue {
		n.pods.Stateful = n.pods.All
	}
}

func (n *taintedNode) reconcile() {
	n.deleter.Observe("node-1", true, time.Now())
	n.deleter.Start("node-1")
	synctest.Wait()
}

func statefulPod() *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", UID: "1"}}
}

func halfDeletedPod(phase corev1.PodPhase) *corev1.Pod {
	pod := statefulPod()
	pod.DeletionTimestamp = new(metav1.Now())
	pod.DeletionGracePeriodSeconds = new(int64(0))
	pod.Status.Phase = phase
	return pod
}

// Each replacement of such a pod can be bound to the tainted node again.
func TestLatePodThatToleratesNoScheduleIsNotDeleted(t *testing.T) {
	for name, k := range map[string]struct {
		late bool
		key  string
		want []string
	}{
		"it tolerates the taint":     {true, kube.OutOfServiceTaint, nil},
		"it tolerates every key":     {true, "", nil},
		"it tolerates another taint": {true, "example.com/reserved", []string{"patch", "delete"}},
		"it preceded the taint":      {false, "", []string{"patch", "delete"}},
	} {
		expectCalls(t, name, k.want, func(n *taintedNode) {
			if k.late {
				n.reconcile()
			}
			pod := statefulPod()
			pod.Spec.Tolerations = []corev1.Toleration{{Key: k.key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}
			n.cache(pod, false)
			n.reconcile()
		})
	}
}

// The garbage collector marks a pod as Failed before it deletes it. A patch would free the name ahead of the collector's second write.
func TestHalfDeletedFailedPodIsNotPatched(t *testing.T) {
	for phase, want := range map[corev1.PodPhase][]string{corev1.PodRunning: {"patch", "delete"}, corev1.PodFailed: {"delete"}} {
		expectCalls(t, string(phase), want, func(n *taintedNode) {
			n.cache(halfDeletedPod(phase), false)
			n.reconcile()
		})
	}
}

// Kubernetes evicts by name, so it would hit the replacement. But its own patch would also free the name of a half-deleted pod.
func TestEvictionThatBecomesDueStopsADeletion(t *testing.T) {
	for name, k := range map[string]struct {
		pod  *corev1.Pod
		due  bool
		want []string
	}{
		"not due":           {statefulPod(), false, []string{"patch", "delete"}},
		"due":               {statefulPod(), true, []string{"patch"}},
		"due but half done": {halfDeletedPod(corev1.PodRunning), true, []string{"patch", "patch", "delete"}},
	} {
		expectCalls(t, name, k.want, func(n *taintedNode) {
			n.cache(statefulPod(), false)
			n.reconcile()
			n.cache(k.pod, k.due) // The first patch is in flight.
		})
	}
}
