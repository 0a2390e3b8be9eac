package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
)

// caseWithTimeline returns a closed case of the node, with these reasons in its timeline.
func caseWithTimeline(node string, reasons ...string) v1alpha1.FencingCase {
	at := metav1.NewMicroTime(time.Now().Add(-time.Hour))
	fc := v1alpha1.FencingCase{
		TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingCase"}, ObjectMeta: metav1.ObjectMeta{Name: node + "-c9808f3396"},
		Spec: v1alpha1.FencingCaseSpec{NodeName: node}, Status: v1alpha1.FencingCaseStatus{State: "Closed", Group: "servers", OpenedAt: &at, ClosedAt: &at},
	}
	for _, reason := range reasons {
		fc.Status.Timeline = append(fc.Status.Timeline, v1alpha1.TimelineEntry{At: at, Severity: "Info", Reason: reason, Message: "details"})
	}
	return fc
}

// pausedCase returns an open case whose newest timeline entry is not its hold.
func pausedCase(why string) v1alpha1.FencingCase {
	fc := caseWithTimeline("node-3", "CaseOpened", "Paused", "Verdict")
	fc.Status.State, fc.Status.ClosedAt, fc.Status.Hold = "Suspected", nil, &v1alpha1.Hold{Reason: "Paused", Message: why, Since: fc.Status.OpenedAt}
	return fc
}

// runWithCase runs a command against a cluster with one case and its node, and returns the output.
func runWithCase(t *testing.T, fc v1alpha1.FencingCase, args ...string) string {
	t.Helper()
	group := v1alpha1.GroupVersion.String()
	root := "/apis/" + group + "/"
	body, err := json.Marshal(fc)
	if err != nil {
		t.Fatal(err)
	}
	api := clitest.NewAPIServer(t, clitest.Routes{
		"/api/v1/nodes":                       clitest.List("v1", "Node", corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fc.Spec.NodeName}}),
		"/apis/coordination.k8s.io/v1/leases": clitest.EmptyList("coordination.k8s.io/v1", "Lease"),
		root + "fencingcases":                 clitest.List(group, "FencingCase", fc),
		root + "fencingcases/" + fc.Name:      clitest.Text(string(body)),
		root + "fencingmachines":              clitest.EmptyList(group, "FencingMachine"),
		root + "fencingrequests":              clitest.EmptyList(group, "FencingRequest"),
	})
	out, _, err := clitest.Run(t, newRootCommand(), append(args, "--kubeconfig", api.Kubeconfig)...)
	if err != nil {
		t.Fatalf("%s: %v", args, err)
	}
	return out
}

func TestHistoryShowsAWholeCaseName(t *testing.T) {
	fc := caseWithTimeline("worker-01.prod.example.com", "CaseOpened")
	if out := runWithCase(t, fc, "history"); !strings.Contains(out, fc.Name) {
		t.Errorf("want the name %s on one line, got:\n%s", fc.Name, out)
	}
}

func TestReportOfAHeldCaseNamesTheHold(t *testing.T) {
	var report struct{ Outcome string }
	if err := json.Unmarshal([]byte(runWithCase(t, pausedCase("new memory"), "report", "node-3", "-o", "json")), &report); err != nil || !strings.Contains(report.Outcome, "paused") {
		t.Errorf("got the outcome %q and error %v, want the pause as its cause", report.Outcome, err)
	}
}

func TestYAMLOutputKeepsControlCharacters(t *testing.T) {
	const why = "new\u0092 memory \u007f\u0085\uffff"
	var report struct{ Hold struct{ Message string } }
	if err := yaml.Unmarshal([]byte(runWithCase(t, pausedCase(why), "report", "node-3", "-o", "yaml")), &report); err != nil || report.Hold.Message != why {
		t.Errorf("got the message %q and error %v, want %q", report.Hold.Message, err, why)
	}
}
