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

// The first Kubernetes that has the taint moves pods off a silent node only with its feature gate. It is
// refused, unless the configuration says that the gate is on.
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
			if kube.ServerSuffices(server, fencing.Confirm, false) == nil || kube.ServerSuffices(server, fencing.Confirm, true) != nil {
				t.Errorf("Kubernetes %s suffices without the gate, or does not with it", server.GitVersion)
			}
			must(t, createTaintedNode(ctx, c.Admin))
			if gone := podIsRemoved(ctx, t, c.Admin); gone != on {
				t.Errorf("the pod has left: %t", gone)
			}
			must(t, c.Check())
		})
	}
}

// TestOnOldest: nodefence moves what runs on a dead machine on the first Kubernetes that has the taint.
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

// createTaintedNode makes a node that no kubelet speaks for, with a pod and the taint.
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

// podIsRemoved tells whether the pod is removed within a minute, by the pod garbage collector, which looks every 20 s.
func podIsRemoved(ctx context.Context, t *testing.T, admin kubernetes.Interface) bool {
	deleted := false
	err := wait.PollUntilContextTimeout(ctx, time.Second, time.Minute, true, func(ctx context.Context) (bool, error) {
		pod, err := admin.CoreV1().Pods("default").Get(ctx, "db-0", metav1.GetOptions{})
		deleted = deleted || err == nil && pod.DeletionTimestamp != nil
		return apierrors.IsNotFound(err), nil
	})
	if !deleted {
		t.Error("the taint has not even had the pod deleted")
	}
	return err == nil
}
