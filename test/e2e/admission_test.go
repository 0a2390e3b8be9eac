//go:build integration

package e2e

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/test/story"
)

// TestAdmission runs nodefence under its own admission policy, and beside webhooks that fail closed.
func TestAdmission(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish})
	t.Run("our policy", func(t *testing.T) { checkDryRunPolicy(ctx, t, w) })
	serveWebhook(ctx, t, w, registrationv1.Update, "nodes", func(r *admissionv1.AdmissionRequest) bool {
		return !strings.Contains(string(r.Object.Raw), "nodefence.io/dry-run")
	})
	t.Run("a refused eviction", func(t *testing.T) { checkRefusedEviction(ctx, t, w) })
	t.Run("a denied taint", func(t *testing.T) {
		must(t, wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
			l, err := w.Cluster.Admin.CoordinationV1().Leases("nodefence").Get(ctx, "nodefence", metav1.GetOptions{})
			if err != nil {
				return false, err
			}
			got := kube.LeaderProblems(l)
			return len(got) == 1 && got[0].Reason == "TaintDenied" && strings.Contains(got[0].Message, "nodes.example.com"), nil
		}))
	})
	must(t, w.GroundTruth())
}

// serveWebhook starts and registers a validating webhook that fails closed.
func serveWebhook(ctx context.Context, t *testing.T, w *story.World, op registrationv1.OperationType, resource string, admit func(*admissionv1.AdmissionRequest) bool) {
	must(t, w.ServeWebhook(ctx, op, resource, func(_ context.Context, r *admissionv1.AdmissionRequest) bool { return admit(r) }))
}

func checkDryRunPolicy(ctx context.Context, t *testing.T, w *story.World) {
	config, err := w.Cluster.ServiceAccountConfig(ctx, "nodefence", "nodefence")
	must(t, err)
	client, err := kubernetes.NewForConfig(config)
	must(t, err)
	must(t, w.Cluster.WaitNode(ctx, "node-1", "free of taints", func(n *corev1.Node) bool { return len(n.Spec.Taints) == 0 }))
	const harmless = `{"key":"nodefence.io/dry-run","effect":"PreferNoSchedule"}`
	dryRun := []string{metav1.DryRunAll}
	for _, k := range []struct {
		taints   string
		dryRun   []string
		admitted bool
	}{
		{harmless, dryRun, true},
		{harmless, nil, false},
		{`{"key":"nodefence.io/dry-run","effect":"NoExecute"}`, dryRun, false},
		{`{"key":"example.com/other","effect":"PreferNoSchedule"}`, dryRun, false},
		{`{"key":"node.kubernetes.io/out-of-service","effect":"NoExecute"}`, dryRun, false},
	} {
		patch := []byte(`{"spec":{"taints":[` + k.taints + `]}}`)
		_, err := client.CoreV1().Nodes().Patch(ctx, "node-1", types.MergePatchType, patch, metav1.PatchOptions{DryRun: k.dryRun})
		denied := err != nil && strings.Contains(err.Error(), "'nodefence-nodes' denied request")
		if (err == nil) != k.admitted || denied == k.admitted {
			t.Errorf("%s with dryRun=%v: got %v, want it admitted: %t", k.taints, k.dryRun, err, k.admitted)
		}
	}
}

func checkRefusedEviction(ctx context.Context, t *testing.T, w *story.World) {
	const outage, tolerated = 30 * time.Second, time.Minute
	var down atomic.Bool
	var refused atomic.Int64
	var tolerantDeletedAt atomic.Pointer[time.Time]
	serveWebhook(ctx, t, w, registrationv1.Delete, "pods", func(r *admissionv1.AdmissionRequest) bool {
		if r.Name == "tolerant" {
			tolerantDeletedAt.CompareAndSwap(nil, new(time.Now()))
		}
		if down.Load() {
			refused.Add(1)
			panic(http.ErrAbortHandler) // This drops the connection.
		}
		return true
	})
	must(t, w.Cluster.CreateStatefulSet(ctx, "default", "db", "node-1"))
	node, err := w.Cluster.WaitRunning(ctx, "default", "db-0", "")
	must(t, err)
	pods := w.Cluster.Admin.CoreV1().Pods("default")
	_, err = pods.Create(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "tolerant"}, Spec: corev1.PodSpec{
		NodeName: node, AutomountServiceAccountToken: new(false), Containers: []corev1.Container{{Name: "main", Image: "lab/main"}},
		Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(tolerated.Seconds()))}},
	}}, metav1.CreateOptions{})
	must(t, err)
	awaitGone := func(name string) {
		must(t, wait.PollUntilContextTimeout(ctx, time.Second, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
			p, err := pods.Get(ctx, name, metav1.GetOptions{})
			return apierrors.IsNotFound(err) || err == nil && p.Spec.NodeName != node, nil
		}))
	}

	down.Store(true)
	must(t, w.Nodes[node].Machine.PowerLoss("the test"))
	must(t, w.Cluster.WaitNode(ctx, node, "tainted", func(n *corev1.Node) bool { return kube.NodeFacts(n).Taint.Present }))
	time.Sleep(outage)
	down.Store(false)
	back := time.Now()
	awaitGone("db-0")
	t.Logf("db-0 left %s after the webhook's return, and after %d refusals", time.Since(back).Round(time.Second), refused.Load())
	if got := refused.Load(); got < 5 {
		t.Errorf("got %d refusals, want at least Kubernetes' first 5 attempts", got)
	}
	awaitGone("tolerant")
	if got := tolerantDeletedAt.Load().Sub(back); got >= tolerated {
		t.Errorf("the tolerant pod was deleted %s after the webhook's return, want its toleration not restarted by the last renewal", got)
	}
	_, err = w.Cluster.WaitRunning(ctx, "default", "db-0", node)
	must(t, err)
	must(t, w.Nodes[node].Machine.PowerRestore("the test"))
	must(t, w.Nodes[node].Machine.PowerOn("the test"))
	must(t, w.Cluster.WaitNode(ctx, node, "untainted", func(n *corev1.Node) bool { return !kube.NodeFacts(n).Taint.Present }))
}
