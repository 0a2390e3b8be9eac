package main

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// A drill that was killed leaves a node that looks Ready and uncordoned, but accepts no pods.
func TestStatusNamesTheTaintOfAKilledDrill(t *testing.T) {
	routes, _ := fixtureRoutes(t, true)
	api := clitest.NewAPIServer(t, routes)
	api.Set("/api/v1/nodes", clitest.List("v1", "Node", corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "worker-7"},
		Spec:       corev1.NodeSpec{Taints: []corev1.Taint{{Key: "nodefence.io/drill", Value: "cordoned", Effect: corev1.TaintEffectNoSchedule}}},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}))
	out, errs, err := run(t, "status", "--kubeconfig", api.Kubeconfig)
	if text := out + errs; !strings.Contains(text, "worker-7") || !strings.Contains(text, "kubectl taint node worker-7 nodefence.io/drill-") {
		t.Errorf("got error %v, want the node and the drill's taint in\n%s", err, text)
	}
}
