package deploy

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

func TestPodsRunOnlyOnLinux(t *testing.T) {
	all, _, err := renderChart(t, "nodefence", "{configCheck: true, watchdog: {enabled: true}, nodeSelector: {pool: infra}}")
	if err != nil {
		t.Fatal(err)
	}
	for _, pod := range []corev1.PodTemplateSpec{
		find[appsv1.Deployment](t, all).Spec.Template, find[appsv1.DaemonSet](t, all).Spec.Template, find[batchv1.Job](t, all).Spec.Template,
	} {
		if pod.Spec.NodeSelector[corev1.LabelOSStable] != "linux" {
			t.Errorf("%s can be scheduled on a Windows node", pod.Spec.Containers[0].Name)
		}
	}
}

// TestQuotasCoverThePriorityClasses checks GKE's condition for system priority classes outside kube-system.
func TestQuotasCoverThePriorityClasses(t *testing.T) {
	type classes map[string][]string
	for _, c := range []struct {
		namespace, values string
		want              classes
	}{
		{"fencing", "", classes{"fencing": {"system-cluster-critical"}}},
		{"fencing", "priorityClassName: system-node-critical", classes{"fencing": {"system-node-critical"}}},
		{"fencing", `priorityClassName: ""`, classes{}},
		{"kube-system", "watchdog: {enabled: true}", classes{"nodefence-watchdog": {"system-node-critical"}}},
		{"fencing", "{watchdog: {enabled: true}, resourceQuota: {enabled: false}}", classes{}},
	} {
		all, _, err := renderChart(t, c.namespace, c.values)
		if err != nil {
			t.Fatal(err)
		}
		got := classes{}
		for _, u := range all {
			if q, ok := decode(t, u).(*corev1.ResourceQuota); ok {
				got[q.Namespace] = q.Spec.ScopeSelector.MatchExpressions[0].Values
				if len(q.Spec.Hard) != 1 || q.Spec.Hard.Pods().Value() < 1e6 {
					t.Errorf("the quota %s could reject a pod: %v", q.Name, q.Spec.Hard)
				}
			}
		}
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("%s in %s: quotas differ (-want +got):\n%s", c.values, c.namespace, d)
		}
	}
}
