//go:build integration

package e2e

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// TestTaintGate checks that the first Kubernetes version with the taint removes pods from an unresponsive node only if
// its feature gate is on. nodefence must reject that version unless the configuration states that the gate is on.
func TestTaintGate(t *testing.T) {
	if os.Getenv("NODEFENCE_TEST_OLDEST") == "" {
		t.Skip("builds another Kubernetes version; run make oldest")
	}
	binaries, err := controlplane.OldestBinaries(t.Context(), writer{t})
	must(t, err)
	for _, on := range []bool{true, false} {
		t.Run(fmt.Sprint(on), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			c, err := controlplane.Start(ctx, controlplane.Options{Binaries: binaries, NoStorage: true, FeatureGates: fmt.Sprintf("%s=%t", kube.TaintGate, on),
				NodeMonitorGracePeriod: 5 * time.Second, NodeMonitorPeriod: time.Second})
			must(t, err)
			defer c.Stop()
			server, err := c.Admin.Discovery().ServerVersion()
			must(t, err)
			if kube.CheckServerVersion(server, fencing.Confirm, false) == nil || kube.CheckServerVersion(server, fencing.Confirm, true) != nil {
				t.Errorf("Kubernetes %s was accepted without the feature gate, or rejected with it", server.GitVersion)
			}
			must(t, createTaintedNode(ctx, c.Admin))
			if gone := podIsRemoved(ctx, t, c.Admin); gone != on {
				t.Errorf("pod removed: got %t, want %t", gone, on)
			}
			must(t, c.Check())
		})
	}
}

// TestOnOldest checks a failover on the first Kubernetes version that has the taint.
func TestOnOldest(t *testing.T) {
	if os.Getenv("NODEFENCE_TEST_OLDEST") == "" {
		t.Skip("builds another Kubernetes version; run make oldest")
	}
	ctx, w := worldOf(t, story.Options{Timing: story.Defaults(), Oldest: true})
	fleet, err := w.AddFleet(ctx, story.FleetOptions{Nodes: 3, PodsEach: 1, BMCs: true})
	must(t, err)
	must(t, w.StartNodefence(ctx))
	must(t, fleet.FailOverOne(ctx))
}

// createTaintedNode creates a Node that has a pod and the taint, but no kubelet.
func createTaintedNode(ctx context.Context, admin kubernetes.Interface) error {
	_, err := admin.CoreV1().Nodes().Create(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	_, err = admin.CoreV1().Pods("default").Create(ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "db-0"},
		Spec:       corev1.PodSpec{NodeName: "node-1", AutomountServiceAccountToken: ptr.To(false), Containers: []corev1.Container{{Name: "db", Image: "lab/db"}}},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	taint := fmt.Appendf(nil, `{"spec":{"taints":[{"key":%q,"value":%q,"effect":"NoExecute"}]}}`, kube.OutOfServiceTaint, kube.OutOfServiceValue)
	_, err = admin.CoreV1().Nodes().Patch(ctx, "node-1", "application/merge-patch+json", taint, metav1.PatchOptions{})
	return err
}

// podIsRemoved reports whether the pod garbage collector, which runs every 20 s, removes the pod within 1 minute.
func podIsRemoved(ctx context.Context, t *testing.T, admin kubernetes.Interface) bool {
	deleted := false
	err := wait.PollUntilContextTimeout(ctx, time.Second, time.Minute, true, func(ctx context.Context) (bool, error) {
		pod, err := admin.CoreV1().Pods("default").Get(ctx, "db-0", metav1.GetOptions{})
		deleted = deleted || err == nil && pod.DeletionTimestamp != nil
		return apierrors.IsNotFound(err), nil
	})
	if !deleted {
		t.Error("the pod never got a deletion timestamp, want the taint to evict it")
	}
	return err == nil
}
