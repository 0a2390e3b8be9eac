package main

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// A script that reads the documented fields of status must not take a cluster without a controller for a healthy one.
func TestScriptNoticesAMissingController(t *testing.T) {
	healthy := fieldsForScripts(t, true, corev1.ConditionTrue)
	if got := fieldsForScripts(t, false, corev1.ConditionUnknown); got == healthy {
		t.Errorf("got %s without a controller and with a failed node, which is also what a healthy cluster gives", got)
	}
}

// fieldsForScripts returns the fields of status that the reference's section about the exit status names, for a cluster with one
// node and no case.
func fieldsForScripts(t *testing.T, leader bool, ready corev1.ConditionStatus) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Exit status")
	section, _, _ = strings.Cut(section, "\n## ")
	paths := regexp.MustCompile("`((?:\\.[a-zA-Z]+)+)").FindAllStringSubmatch(section, -1)
	if len(paths) == 0 {
		t.Fatal("the reference recommends no field to scripts")
	}
	var leases []coordinationv1.Lease
	if leader {
		leases = append(leases, coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "nodefence", Name: "nodefence"}, Spec: coordinationv1.LeaseSpec{
			HolderIdentity: new("pod-1"), RenewTime: &metav1.MicroTime{Time: time.Now()}, LeaseDurationSeconds: new(int32(1800)),
		}})
	}
	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}}}
	api := clitest.NewAPIServer(t, clitest.Routes{
		"/api/v1/nodes":                       clitest.List("v1", "Node", node),
		"/api/v1/pods":                        clitest.Forbidden,
		"/apis/coordination.k8s.io/v1/leases": clitest.List("coordination.k8s.io/v1", "Lease", leases...),
		fencingAPI + "fencingmachines":        clitest.EmptyList("nodefence.io/v1alpha1", "FencingMachine"),
		fencingAPI + "fencingrequests":        clitest.EmptyList("nodefence.io/v1alpha1", "FencingRequest"),
		fencingAPI + "fencingcases":           clitest.EmptyList("nodefence.io/v1alpha1", "FencingCase"),
	})
	out, _, err := run(t, "status", "-o", "json", "--kubeconfig", api.Kubeconfig)
	var status any
	if err != nil || json.Unmarshal([]byte(out), &status) != nil {
		t.Fatalf("got the error %v, want JSON:\n%s", err, out)
	}
	var read []string
	for _, path := range paths {
		value := status
		for _, key := range strings.Split(path[1], ".")[1:] {
			object, _ := value.(map[string]any)
			value = object[key]
		}
		read = append(read, fmt.Sprint(path[1], "=", value))
	}
	return strings.Join(read, " ")
}
