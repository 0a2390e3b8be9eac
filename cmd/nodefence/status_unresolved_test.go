package main

import (
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
)

// clusterWithClosedCase returns the kubeconfig of a cluster with one node and one closed case. Like a CRD of the previous release, it can
// select cases only by their state.
func clusterWithClosedCase(t *testing.T, ready corev1.ConditionStatus, fc *v1alpha1.FencingCase) string {
	t.Helper()
	fc.Status.State, fc.Status.ClosedAt = "Closed", new(metav1.NewMicroTime(fc.Status.OpenedAt.Add(2*time.Minute)))
	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}}}
	return clitest.NewAPIServer(t, clitest.Routes{
		"/api/v1/nodes":                        clitest.List("v1", "Node", node),
		"/apis/coordination.k8s.io/v1/leases":  clitest.Forbidden,
		"/api/v1/namespaces/blog/pods":         clitest.Forbidden,
		fencingAPI + "fencingmachines":         clitest.EmptyList("nodefence.io/v1alpha1", "FencingMachine"),
		fencingAPI + "fencingrequests":         clitest.EmptyList("nodefence.io/v1alpha1", "FencingRequest"),
		fencingAPI + "fencingcases/" + fc.Name: clitest.JSON(fc),
		fencingAPI + "fencingcases": clitest.Computed(func(r *http.Request) clitest.Response {
			switch selector := r.URL.Query().Get("fieldSelector"); {
			case selector == "status.state!=Closed":
				return clitest.EmptyList("nodefence.io/v1alpha1", "FencingCase")
			case selector != "" && selector != "status.state=Closed":
				return clitest.Failure(http.StatusBadRequest, "field label not supported")
			case strings.Contains(r.Header.Get("Accept"), "as=Table"):
				return clitest.JSON(&metav1.Table{
					TypeMeta:          metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "Table"},
					ColumnDefinitions: []metav1.TableColumnDefinition{{Name: "Name"}, {Name: "Node"}, {Name: "State"}, {Name: "Namespaces"}, {Name: "Version"}},
					Rows:              []metav1.TableRow{{Cells: []any{fc.Name, fc.Spec.NodeName, fc.Status.State, fc.Status.Namespaces, fc.ResourceVersion}}},
				})
			}
			return clitest.List("nodefence.io/v1alpha1", "FencingCase", fc)
		}),
	}).Kubeconfig
}

// The node is back and its case has closed, but a workload cannot start. On-call is paged, and runs status.
func TestStatusShowsAWorkloadThatOutlastsItsCase(t *testing.T) {
	out, _, err := run(t, "status", "--kubeconfig", clusterWithClosedCase(t, corev1.ConditionTrue, lostShop()))
	if err != nil || !strings.Contains(out, "deployment/web") || !strings.Contains(out, "Insufficient memory") {
		t.Errorf("got error %v, want the workload and what it waits for:\n%s", err, out)
	}
}

func TestStatusOfANamespaceKnowsOfANodeWithoutACase(t *testing.T) {
	out, _, err := run(t, "status", "-n", "blog", "--kubeconfig", clusterWithClosedCase(t, corev1.ConditionUnknown, lostShop()))
	if err != nil || !strings.Contains(out, "The pods were not counted. A node failure may affect") || strings.Contains(out, "spelling") {
		t.Errorf("got error %v, want no count of the forbidden pods, and a warning while a node is unresponsive:\n%s", err, out)
	}
}
