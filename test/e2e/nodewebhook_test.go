//go:build integration

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/test/story"
)

// TestWebhookOnTheDeadNode runs a policy engine whose only pod dies with its node. Its webhook for Nodes then blocks every taint, so
// nothing evicts that pod. nodefence must warn beforehand, and give advice that ends the deadlock.
func TestWebhookOnTheDeadNode(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish})
	engine := startPolicyEngine(ctx, t, w)
	// The nodes have just started, and the database could not prefer one that is still tainted as not ready.
	for name := range w.Nodes {
		must(t, w.Cluster.WaitNode(ctx, name, "free of taints", func(n *corev1.Node) bool { return len(n.Spec.Taints) == 0 }))
	}
	node := engine.awaitPod(ctx, t, func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodRunning }).Spec.NodeName
	must(t, w.Cluster.CreateStatefulSet(ctx, "default", "db", node))
	dbNode, err := w.Cluster.WaitRunning(ctx, "default", "db-0", "")
	if err != nil || dbNode != node {
		t.Fatalf("got the database on %q and the error %v, want it on %s", dbNode, err, node)
	}

	engine.publish(ctx, t, "node-1", "node-2")
	if got := webhookWarnings(ctx, t, w); len(got) > 0 {
		t.Errorf("with endpoints on two nodes: got %+v, want no warning", got)
	}
	engine.publish(ctx, t, node)
	if got := webhookWarnings(ctx, t, w); len(got) != 1 || got[0].Status != "weak" || !strings.Contains(got[0].Message, "only on "+node) {
		t.Errorf("with one endpoint: got %+v, want a weak finding that names %s", got, node)
	}

	since := time.Now()
	engine.down.Store(true)
	must(t, w.Nodes[node].Machine.PowerLoss("the test"))
	stuck, err := w.WaitCase(ctx, w.Nodes[node], since, "stuck", func(c *v1alpha1.FencingCase) bool {
		return c.Status.Hold != nil && c.Status.Hold.Why() == "ActionStuck"
	})
	must(t, err)
	if h := stuck.Status.Hold; !strings.Contains(h.Message, `failed calling webhook "nodes.example.com"`) || !strings.Contains(h.Remedy, "delete its pods there, without --force") {
		t.Errorf("got the message %q and the remedy %q, want the webhook's name and the advice to delete its pods", h.Message, h.Remedy)
	}
	blocked, err := w.Cluster.Admin.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
	if err != nil || len(blocked.Spec.Taints) > 0 {
		t.Fatalf("got the taints %v and the error %v, want a Node that nothing could taint", blocked.Spec.Taints, err)
	}

	engine.moveFrom(ctx, t, node)
	back := time.Now()
	must(t, w.Cluster.WaitNode(ctx, node, "tainted", func(n *corev1.Node) bool { return kube.NodeFacts(n).Taint.Present }))
	t.Logf("%s was tainted %s after the webhook's return", node, time.Since(back).Round(time.Second))
	_, err = w.Cluster.WaitRunning(ctx, "default", "db-0", node)
	must(t, err)
	must(t, w.GroundTruth())
}

// webhookWarnings returns the findings of check --cluster about admission webhooks.
func webhookWarnings(ctx context.Context, t *testing.T, w *story.World) (findings []finding) {
	t.Helper()
	file, err := w.WriteConfig("Confirm")
	must(t, err)
	out, err := exec.CommandContext(ctx, w.Binary(), "check", file, "--cluster", "--kubeconfig", w.Cluster.Kubeconfig(), "-o", "json").Output()
	if err != nil {
		t.Fatalf("check --cluster: got %v, want the exit status 0\n%s", err, out)
	}
	must(t, json.Unmarshal(out, &findings))
	return slices.DeleteFunc(findings, func(f finding) bool { return !strings.HasPrefix(f.What, "admission webhook") })
}

// policyEngine is a Deployment with one pod, and a webhook for Nodes. The pod runs no process, so the test serves the webhook.
type policyEngine struct {
	w    *story.World
	down atomic.Bool
}

func startPolicyEngine(ctx context.Context, t *testing.T, w *story.World) *policyEngine {
	t.Helper()
	e := &policyEngine{w: w}
	labels := map[string]string{"app": "engine"}
	_, err := w.Cluster.Admin.AppsV1().Deployments("default").Create(ctx, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "engine"}, Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{
			AutomountServiceAccountToken: new(false), Containers: []corev1.Container{{Name: "engine", Image: "lab/engine"}},
		}},
	}}, metav1.CreateOptions{})
	must(t, err)
	must(t, w.ServeWebhookService(ctx, registrationv1.Update, "nodes", "engine", func(context.Context, *admissionv1.AdmissionRequest) bool {
		if e.down.Load() {
			panic(http.ErrAbortHandler) // This drops the connection.
		}
		return true
	}))
	return e
}

// publish gives the webhook's Service one ready endpoint on each of the nodes. Nothing connects to their addresses.
func (e *policyEngine) publish(ctx context.Context, t *testing.T, nodes ...string) {
	t.Helper()
	client := e.w.Cluster.Admin.DiscoveryV1().EndpointSlices("default")
	must(t, client.DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=engine"}))
	for i, node := range nodes {
		_, err := client.Create(ctx, &discoveryv1.EndpointSlice{
			ObjectMeta:  metav1.ObjectMeta{GenerateName: "engine-", Labels: map[string]string{discoveryv1.LabelServiceName: "engine"}},
			AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{fmt.Sprint("192.0.2.", i+1)}, NodeName: &node}},
		}, metav1.CreateOptions{})
		must(t, err)
	}
}

// awaitPod waits for a scheduled pod of the engine that is not terminating, and satisfies ok.
func (e *policyEngine) awaitPod(ctx context.Context, t *testing.T, ok func(*corev1.Pod) bool) (found *corev1.Pod) {
	t.Helper()
	must(t, wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		pods, err := e.w.Cluster.Admin.CoreV1().Pods("default").List(ctx, metav1.ListOptions{LabelSelector: "app=engine"})
		if err != nil {
			return false, err
		}
		for i := range pods.Items {
			if p := &pods.Items[i]; p.DeletionTimestamp == nil && p.Spec.NodeName != "" && ok(p) {
				found = p
			}
		}
		return found != nil, nil
	}))
	return found
}

// moveFrom follows the advice: it deletes the engine's pods on the dead node, without force, until one runs elsewhere. The webhook
// then responds again.
func (e *policyEngine) moveFrom(ctx context.Context, t *testing.T, dead string) {
	t.Helper()
	for deleted := 0; ; deleted++ {
		p := e.awaitPod(ctx, t, func(p *corev1.Pod) bool { return p.Spec.NodeName == dead || p.Status.Phase == corev1.PodRunning })
		if p.Spec.NodeName != dead {
			t.Logf("the webhook runs on %s after %d deletions", p.Spec.NodeName, deleted)
			e.down.Store(false)
			return
		}
		must(t, e.w.Cluster.Admin.CoreV1().Pods("default").Delete(ctx, p.Name, metav1.DeleteOptions{}))
	}
}
