package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/controller/view/impact"
)

// pagedServer starts the API server of a cluster without nodefence: two nodes in two racks, with a bare pod on each. It
// returns one object per page, and denies access to the path forbidden.
func pagedServer(t *testing.T, forbidden string) (kubeconfig string) {
	t.Helper()
	var nodes, pods []runtime.Object
	for _, name := range []string{"a", "b"} {
		n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"rack": "r" + name}}}
		n.Status.Allocatable = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("10")}
		nodes = append(nodes, &n)
		pods = append(pods, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "team-" + name, Name: "alone"}, Spec: corev1.PodSpec{NodeName: name}})
	}
	paged := func(kind string, items []runtime.Object) clitest.Response {
		return clitest.Computed(func(r *http.Request) clitest.Response {
			if r.URL.Query().Get("continue") == "next" {
				return clitest.List("v1", kind, items[1])
			}
			return clitest.Page("v1", kind, "next", items[0])
		})
	}
	api := clitest.NewAPIServer(t, clitest.Routes{
		"/api/v1/nodes":                        paged("Node", nodes),
		"/api/v1/pods":                         paged("Pod", pods),
		"/api/v1/persistentvolumes":            clitest.JSON(&corev1.PersistentVolumeList{}),
		"/api/v1/namespaces":                   clitest.EmptyList("v1", "Namespace"),
		"/apis/policy/v1/poddisruptionbudgets": clitest.EmptyList("policy/v1", "PodDisruptionBudget"),
	})
	api.Set(forbidden, clitest.Failure(http.StatusForbidden, "you may not list "+forbidden))
	return api.Kubeconfig
}

// TestImpact checks that the arguments select the right nodes and namespaces, in a cluster without nodefence.
func TestImpact(t *testing.T) {
	kubeconfig := pagedServer(t, "")
	for args, want := range map[string]string{
		"a":               "If a lost power now, 1 workload would lose 1 pod.",
		"a b":             "If a and b lost power now, 2 workloads would lose 2 pods.",
		"-l rack=rb":      "If b lost power now, 1 workload would lose 1 pod.",
		"b -n team-a":     "If b lost power now, no workload would lose a pod.",
		"--each":          "Pod team-b/alone",
		"--each -n other": "2 nodes whose loss would stop no workload",
	} {
		out, errs, err := run(t, append([]string{"impact", "--kubeconfig", kubeconfig}, strings.Fields(args)...)...)
		if err != nil || errs != "" || !strings.Contains(out, want) {
			t.Errorf("nodefence impact %s: got error %v, want %q\n%s%s", args, err, want, errs, out)
		}
	}
	out, _, err := run(t, "impact", "--kubeconfig", kubeconfig, "--each", "-o", "json")
	var losses []impact.Loss
	if err != nil || json.Unmarshal([]byte(out), &losses) != nil || len(losses) != 2 || losses[0].Workloads[0].Outcome != impact.Gone {
		t.Errorf("got error %v, want two losses, the first with the outcome Gone: %s", err, out)
	}
}

// TestImpactRefused checks the errors for invalid arguments and missing permissions.
func TestImpactRefused(t *testing.T) {
	kubeconfig := pagedServer(t, "")
	for args, want := range map[string]string{
		"":                       "missing argument NODE",
		"a -l rack=ra":           "either node names or --selector",
		"-l rack=none":           `no node with the labels "rack=none"`,
		"-l =":                   "--selector:",
		"c":                      `there is no Node "c"`,
		"a -o xml":               `unknown format "xml"`,
		"--each --selector rack": "",
	} {
		_, _, err := run(t, append([]string{"impact", "--kubeconfig", kubeconfig}, strings.Fields(args)...)...)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("nodefence impact %s: got %v, want %q", args, err, want)
		}
	}
	if _, _, err := run(t, "impact", "a", "--kubeconfig", pagedServer(t, "/api/v1/persistentvolumes")); err == nil || !strings.Contains(err.Error(), "you may not list /api/v1/persistentvolumes") {
		t.Errorf("got error %v, want the API server's denial", err)
	}
	out, errs, err := run(t, "impact", "a", "--kubeconfig", pagedServer(t, fencingAPI+"fencingcases"))
	if err != nil || !strings.Contains(errs, "the times assume Kubernetes alone") || !strings.Contains(out, "BarePod") {
		t.Errorf("got error %v, want a result that assumes Kubernetes alone\n%s\n%s", err, errs, out)
	}
}
