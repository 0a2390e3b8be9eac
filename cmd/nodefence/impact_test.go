package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/controller/impact"
)

// pagedServer is the API server of a cluster without nodefence: two nodes in two racks, and a bare pod on each. It gives one
// object a page. What is forbidden is refused.
func pagedServer(t *testing.T, forbidden string) (kubeconfig string) {
	t.Helper()
	var nodes, pods []any
	for _, name := range []string{"a", "b"} {
		n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"rack": "r" + name}}}
		n.Status.Allocatable = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("10")}
		nodes = append(nodes, n)
		pods = append(pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "team-" + name, Name: "alone"}, Spec: corev1.PodSpec{NodeName: name}})
	}
	type kind struct {
		version, name string
		items         []any
	}
	objects := map[string]kind{
		"/api/v1/nodes": {"v1", "NodeList", nodes}, "/api/v1/pods": {"v1", "PodList", pods}, "/api/v1/persistentvolumes": {"v1", "PersistentVolumeList", nil},
		"/api/v1/namespaces": {"v1", "NamespaceList", nil}, "/apis/policy/v1/poddisruptionbudgets": {"policy/v1", "PodDisruptionBudgetList", nil},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if clitest.ServeVersion(w, r) {
			return
		}
		all, there := objects[r.URL.Path]
		refusal := metav1.Status{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusFailure, Code: http.StatusNotFound, Reason: metav1.StatusReasonNotFound, Message: "not found"}
		if forbidden != "" && strings.HasSuffix(r.URL.Path, forbidden) {
			there = false
			refusal.Code, refusal.Reason, refusal.Message = http.StatusForbidden, metav1.StatusReasonForbidden, "you may not list "+forbidden
		}
		if !there {
			w.WriteHeader(int(refusal.Code))
			_ = json.NewEncoder(w).Encode(refusal) // a client that is gone asks no more
			return
		}
		at := 0
		_, _ = fmt.Sscan(r.URL.Query().Get("continue"), &at)
		list := map[string]any{"apiVersion": all.version, "kind": all.name, "metadata": map[string]any{}}
		if len(all.items) > 0 {
			list["items"] = all.items[at : at+1]
			if at+1 < len(all.items) {
				list["metadata"] = map[string]any{"continue": fmt.Sprint(at + 1)}
			}
		}
		_ = json.NewEncoder(w).Encode(list) // as above
	}))
	t.Cleanup(server.Close)
	return clitest.Kubeconfig(t, server.URL)
}

// TestImpact: the command asks for the loss that is meant, also where nodefence is not installed.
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
			t.Errorf("nodefence impact %s: %v %s\n%s", args, err, errs, out)
		}
	}
	out, _, err := run(t, "impact", "--kubeconfig", kubeconfig, "--each", "-o", "json")
	var losses []impact.Loss
	if err != nil || json.Unmarshal([]byte(out), &losses) != nil || len(losses) != 2 || losses[0].Workloads[0].Outcome != impact.Gone {
		t.Errorf("%v: %s", err, out)
	}
}

// TestImpactRefused: what cannot be asked is said with its cause.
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
			t.Errorf("nodefence impact %s: %v, want %q", args, err, want)
		}
	}
	if _, _, err := run(t, "impact", "a", "--kubeconfig", pagedServer(t, "persistentvolumes")); err == nil || !strings.Contains(err.Error(), "you may not list persistentvolumes") {
		t.Errorf("%v", err)
	}
	out, errs, err := run(t, "impact", "a", "--kubeconfig", pagedServer(t, "fencingcases"))
	if err != nil || !strings.Contains(errs, "the times assume Kubernetes alone") || !strings.Contains(out, "BarePod") {
		t.Errorf("%v %s\n%s", err, errs, out)
	}
}
