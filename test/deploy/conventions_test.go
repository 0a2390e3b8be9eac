package deploy

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

var chartLabels = []string{"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/version", "app.kubernetes.io/managed-by", "helm.sh/chart"}

// dropChartLabels removes the labels that Helm's objects have in addition to those of kustomize.
func dropChartLabels(helm, kustomize objects) {
	for id, plain := range kustomize {
		if helm[id] == nil {
			continue
		}
		for _, path := range [][]string{{"metadata", "labels"}, {"spec", "template", "metadata", "labels"}} {
			own, _, _ := unstructured.NestedStringMap(plain.Object, path...)
			for _, label := range chartLabels {
				if own[label] == "" {
					unstructured.RemoveNestedField(helm[id].Object, append(path, label)...)
				}
			}
		}
		if len(helm[id].GetLabels()) == 0 {
			helm[id].SetLabels(nil)
		}
	}
}

// A policy that requires a label on every pod would otherwise reject the hook, and with it the release.
func TestEveryPodHasTheCommonLabels(t *testing.T) {
	const name = "app.kubernetes.io/name"
	all := rendered(t, `{configCheck: true, watchdog: {enabled: true}, podLabels: {tier: pod}, global: {commonLabels: {team: a, tier: common, cost: "42", app.kubernetes.io/name: other}}}`)
	controller := find[appsv1.Deployment](t, all).Spec.Template.Labels
	if controller["team"] != "a" || controller["tier"] != "pod" || controller[name] != "nodefence" {
		t.Errorf("the controller's pods: got the labels %v, want team=a, the tier of podLabels and their own name", controller)
	}
	agent := find[appsv1.DaemonSet](t, all).Spec
	for own, got := range map[string]map[string]string{"nodefence-check": find[batchv1.Job](t, all).Spec.Template.Labels, "nodefence-agent": agent.Template.Labels} {
		if want := map[string]string{name: own, "team": "a", "tier": "common", "cost": "42"}; !maps.Equal(got, want) {
			t.Errorf("the pods of %s: got the labels %v, want %v", own, got, want)
		}
	}
	if got, want := agent.Selector.MatchLabels, (map[string]string{name: "nodefence-agent"}); !maps.Equal(got, want) {
		t.Errorf("got the agent's selector %v, want %v", got, want)
	}
}

func TestLabelsAndSelectors(t *testing.T) {
	all := rendered(t, "{alerts: true, alertLabels: {release: prometheus}, detectors: true, configCheck: true, watchdog: {enabled: true}, global: {commonLabels: {team: a, app.kubernetes.io/name: other}}}")
	for id, u := range all {
		for _, label := range append([]string{"team"}, chartLabels...) {
			if got := u.GetLabels()[label]; got == "" || got == "other" {
				t.Errorf("%s: got %s=%q, want the chart's value", id, label, got)
			}
		}
		if got, want := u.GetLabels()["release"] != "", strings.HasPrefix(u.GetAPIVersion(), "monitoring."); got != want {
			t.Errorf("%s: has the alert labels: got %t, want %t", id, got, want)
		}
	}
	want := map[string]string{"app.kubernetes.io/name": "nodefence"}
	for _, got := range []map[string]string{
		find[appsv1.Deployment](t, all).Spec.Selector.MatchLabels, find[corev1.Service](t, all).Spec.Selector, find[policyv1.PodDisruptionBudget](t, all).Spec.Selector.MatchLabels,
	} {
		if !maps.Equal(got, want) {
			t.Errorf("got the selector %v, want %v", got, want)
		}
	}
}

func TestConventionalValues(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	all := rendered(t, `
enabled: true
image: {repository: r, tag: t, pullPolicy: Always, digest: "`+digest+`"}
podAnnotations: {k8s.v1.cni.cncf.io/networks: bmc}
deploymentAnnotations: {a: deployment}
serviceAnnotations: {a: service}
serviceAccount: {annotations: {a: account}, labels: {a: label}}
hostNetwork: true
hostAliases: [{ip: 127.0.0.2, hostnames: [bmc]}]
podDnsConfig: {searches: [example.com]}
securityContext: {runAsUser: 1000}
containerSecurityContext: {readOnlyRootFilesystem: false}
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack}]}}
topologySpreadConstraints: [{topologyKey: row, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
crds: {keep: false}
extraObjects:
- "{apiVersion: v1, kind: Secret, metadata: {name: a, namespace: {{ .Release.Namespace }} }}"
- {apiVersion: v1, kind: Secret, metadata: {name: b, annotations: {a: "{{ .password }}"}}}
`)
	d := find[appsv1.Deployment](t, all)
	pod := d.Spec.Template.Spec
	c := pod.Containers[0]
	account := find[corev1.ServiceAccount](t, all)
	apart := pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	for _, pair := range [][2]any{
		{c.Image, "r:t@" + digest}, {c.ImagePullPolicy, corev1.PullAlways}, {d.Spec.Template.Annotations["k8s.v1.cni.cncf.io/networks"], "bmc"},
		{d.Annotations["a"], "deployment"}, {find[corev1.Service](t, all).Annotations["a"], "service"}, {account.Annotations["a"], "account"}, {account.Labels["a"], "label"},
		{pod.HostNetwork, true}, {pod.DNSPolicy, corev1.DNSClusterFirstWithHostNet}, {pod.HostAliases[0].IP, "127.0.0.2"}, {pod.DNSConfig.Searches[0], "example.com"},
		{*pod.SecurityContext.RunAsUser, int64(1000)}, {*pod.SecurityContext.RunAsNonRoot, true}, {*c.SecurityContext.ReadOnlyRootFilesystem, false},
		{apart[0].TopologyKey, corev1.LabelHostname}, {apart[1].TopologyKey, "rack"}, {pod.TopologySpreadConstraints[0].TopologyKey, "row"},
		{all["CustomResourceDefinition//fencingcases.nodefence.io"].GetAnnotations()["helm.sh/resource-policy"], ""},
		{all["Secret/fencing/a"] != nil, true}, {all["Secret//b"].GetAnnotations()["a"], "{{ .password }}"},
	} {
		if !cmp.Equal(pair[0], pair[1]) {
			t.Errorf("got %v, want %v", pair[0], pair[1])
		}
	}
	for id, u := range rendered(t, "{crds: {enabled: false}, serviceAccount: {create: false}, podDisruptionBudget: {enabled: false}}") {
		if k := u.GetKind(); k == "CustomResourceDefinition" || k == "ServiceAccount" || k == "PodDisruptionBudget" {
			t.Errorf("got %s, want it disabled", id)
		}
	}
}
