package page

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/test/story"
)

// Three nodes that run one Deployment hang, and return one by one. At each step, every view must agree with the pods.
func TestNodesOfOneDeploymentReturnOneByOne(t *testing.T) {
	i := newIncident(t, story.FleetOptions{Nodes: 9})
	must(t, i.world.SetMode("Confirm"))
	nodes := []string{"node-1", "node-2", "node-3"}
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "api"}}
	_, err := i.world.Cluster.Admin.AppsV1().Deployments("default").Create(i.ctx, &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Name: "api"},
		Spec:       appsv1.DeploymentSpec{Replicas: ptr.To[int32](3), Selector: selector, Template: onePodPerNode(selector)},
	}, metav1.CreateOptions{})
	must(t, err)
	i.awaitReadyPods(t, selector, 3)
	i.await(t, i.world.PageURL(), "Mode: Confirm")
	since := time.Now()
	for _, node := range nodes {
		must(t, i.world.Nodes[node].Machine.Hang("the views are to show it"))
	}
	last, err := i.world.WaitCase(i.ctx, i.world.Nodes["node-3"], since, "held", func(fc *v1alpha1.FencingCase) bool { return fc.Status.Hold != nil })
	must(t, err)

	namespace := i.world.PageURL() + "/../namespaces/default"
	for ready, node := range nodes {
		i.awaitReadyPods(t, selector, ready)
		want, effect := inspect.Counts{NeedAttention: 3 - ready, WorkloadsDegraded: 1}, fmt.Sprintf("degraded (lost %d of 3 pods)", 3-ready)
		if ready == 0 {
			want, effect = inspect.Counts{NeedAttention: 3, WorkloadsDown: 1}, "down"
		}
		i.await(t, i.world.PageURL()+"/cases/"+last.Name, "deployment/api\n"+effect) // The leader stores a new count within 10 s.
		i.await(t, i.world.PageURL(), strings.TrimSuffix(strings.TrimPrefix(effect, "degraded ("), ")"))
		i.awaitCounts(t, want)
		i.await(t, namespace, effect+"\n")
		if got := evaluate[int](t, i.browser, `document.querySelectorAll("article").length`); got != 1 {
			t.Errorf("with %d ready pods: got %d cards on the namespace's page, want one for the Deployment", ready, got)
		}
		i.screenshot(t, fmt.Sprint("returning-namespace-", ready))
		if got := i.status(t, "-n", "default"); strings.Count(got, "deployment/api "+effect) != 3-ready {
			t.Errorf("with %d ready pods: want %q for each failed node, got: %s", ready, effect, got)
		}
		i.await(t, i.world.PageURL(), "attention")
		i.screenshot(t, fmt.Sprint("returning-", ready))
		must(t, i.world.Nodes[node].Machine.Reset("the node is to return"))
	}
	i.awaitReadyPods(t, selector, 3)
	i.await(t, namespace, "default: 3 of 3 pods are Ready")
	i.await(t, i.world.PageURL(), "12 of 12 nodes are Ready")
	if got := i.status(t); strings.Contains(got, "attention") || strings.Contains(got, "deployment/api") {
		t.Errorf("with all pods ready: got %s", got)
	}
}

// awaitReadyPods waits until exactly that many of the selected pods are Ready.
func (i incident) awaitReadyPods(t *testing.T, selector *metav1.LabelSelector, want int) {
	t.Helper()
	isReady := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Second) {
		pods, err := i.world.Cluster.Admin.CoreV1().Pods("default").List(i.ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(selector)})
		must(t, err)
		got := len(slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return !slices.ContainsFunc(p.Status.Conditions, isReady) }))
		if got == want {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("got %d Ready pods, want %d", got, want)
		}
	}
}
