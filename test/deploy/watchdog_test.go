package deploy

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
)

// TestWatchdogObjects checks that the chart adds exactly the agent's manifests, whatever the release's namespace is.
func TestWatchdogObjects(t *testing.T) {
	without, _, err := renderChart(t, "fencing", "")
	if err != nil {
		t.Fatal(err)
	}
	got, _, err := renderChart(t, "fencing", "watchdog: {enabled: true}")
	if err != nil {
		t.Fatal(err)
	}
	for id := range without {
		delete(got, id)
	}
	want := kustomized(t, config+"/watchdog")
	dropChartLabels(got, want)
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("objects differ (-kustomize +Helm):\n%s", d)
	}
	// An agent needs these to disarm, and helm uninstall does not wait for it.
	for _, id := range []string{
		"Namespace//nodefence-watchdog", "ServiceAccount/nodefence-watchdog/nodefence-agent",
		"Role/nodefence-watchdog/nodefence-agent", "RoleBinding/nodefence-watchdog/nodefence-agent",
	} {
		if got[id] == nil || got[id].GetAnnotations()["helm.sh/resource-policy"] != "keep" {
			t.Errorf("Helm does not keep %s", id)
		}
	}
}

func TestWatchdogValues(t *testing.T) {
	all, _, err := renderChart(t, "nodefence", `
image: {repository: registry.example.com/nodefence, tag: v1.2.3}
imagePullSecrets: [{name: registry}]
watchdog: {enabled: true, extraArgs: [--timeout=20s]}
`)
	if err != nil {
		t.Fatal(err)
	}
	pod := find[appsv1.DaemonSet](t, all).Spec.Template.Spec
	got := []any{pod.Containers[0].Image, pod.Containers[0].Args, pod.ImagePullSecrets[0].Name, *pod.TerminationGracePeriodSeconds}
	want := []any{"registry.example.com/nodefence:v1.2.3", []string{"--node=$(NODE_NAME)", "--address=$(NODE_IP)", "--timeout=20s"}, "registry", int64(365 * 86400)}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("rendered values differ (-want +got):\n%s", d)
	}
}
