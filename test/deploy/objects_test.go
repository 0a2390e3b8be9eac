package deploy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// TestReferencesResolve checks that the bindings and the Deployment refer only to objects that exist.
func TestReferencesResolve(t *testing.T) {
	all := kustomized(t, "testdata/everything")
	for id, u := range all {
		var role rbacv1.RoleRef
		var subjects []rbacv1.Subject
		switch b := decode(t, u).(type) {
		case *rbacv1.ClusterRoleBinding:
			role, subjects = b.RoleRef, b.Subjects
		case *rbacv1.RoleBinding:
			role, subjects = b.RoleRef, b.Subjects
		default:
			continue
		}
		place := ""
		if role.Kind == "Role" {
			place = u.GetNamespace()
		}
		if all[role.Kind+"/"+place+"/"+role.Name] == nil {
			t.Errorf("%s binds the %s %s, which does not exist", id, role.Kind, role.Name)
		}
		for _, s := range subjects {
			if s.Kind == rbacv1.ServiceAccountKind && all[s.Kind+"/"+s.Namespace+"/"+s.Name] == nil {
				t.Errorf("%s is for the service account %s/%s, which does not exist", id, s.Namespace, s.Name)
			}
		}
	}
	d := find[appsv1.Deployment](t, all)
	pod := d.Spec.Template.Spec
	for _, id := range []string{
		"ServiceAccount/" + d.Namespace + "/" + pod.ServiceAccountName,
		"ConfigMap/" + d.Namespace + "/" + pod.Volumes[0].ConfigMap.Name,
		// Leases and Secrets of the pod's own namespace.
		"Role/" + d.Namespace + "/nodefence",
	} {
		if all[id] == nil {
			t.Errorf("the Deployment needs %s, which does not exist", id)
		}
	}
}

// TestOperatorRoleIncludesViewer checks that the operator role has every permission of the viewer role.
func TestOperatorRoleIncludesViewer(t *testing.T) {
	all := kustomized(t, kustomization)
	permissions := func(role string) map[string]bool {
		r, ok := decode(t, all["ClusterRole//"+role]).(*rbacv1.ClusterRole)
		if !ok {
			t.Fatalf("there is no ClusterRole %s", role)
		}
		may := map[string]bool{}
		for _, rule := range r.Rules {
			for _, resource := range rule.Resources {
				for _, verb := range rule.Verbs {
					may[verb+" "+resource] = true
				}
			}
		}
		return may
	}
	operator, viewer := permissions("nodefence-operator"), permissions("nodefence-viewer")
	if len(viewer) < 10 {
		t.Errorf("the viewer role has only %v, want at least 10 permissions", viewer)
	}
	for permission := range viewer {
		if !operator[permission] {
			t.Errorf("a viewer may %s, and an operator may not", permission)
		}
	}
}

// TestSelectors checks that every selector matches the controller's pods, and that all references to their port agree.
func TestSelectors(t *testing.T) {
	all := kustomized(t, kustomization)
	d := find[appsv1.Deployment](t, all)
	pod, service := d.Spec.Template, find[corev1.Service](t, all)
	for what, selector := range map[string]*metav1.LabelSelector{
		"the Deployment":          d.Spec.Selector,
		"the PodDisruptionBudget": find[policyv1.PodDisruptionBudget](t, all).Spec.Selector,
		"the Service":             {MatchLabels: service.Spec.Selector},
		"the anti-affinity":       pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector,
		"the topology spread":     pod.Spec.TopologySpreadConstraints[0].LabelSelector,
	} {
		s, err := metav1.LabelSelectorAsSelector(selector)
		if err != nil || s.Empty() || !s.Matches(labels.Set(pod.Labels)) {
			t.Errorf("%s selects %v, the pods have %v (%v)", what, s, pod.Labels, err)
		}
	}
	c := pod.Spec.Containers[0]
	port := c.Ports[0]
	for what, name := range map[string]string{
		"the Service":         service.Spec.Ports[0].TargetPort.StrVal,
		"the liveness probe":  c.LivenessProbe.HTTPGet.Port.StrVal,
		"the readiness probe": c.ReadinessProbe.HTTPGet.Port.StrVal,
	} {
		if name != port.Name {
			t.Errorf("%s uses the port %q, but the container has %q", what, name, port.Name)
		}
	}
	if !slices.Contains(c.Args, "--listen=:9469") || port.ContainerPort != 9469 {
		t.Errorf("got the arguments %q and container port %d, want 9469 in both", c.Args, port.ContainerPort)
	}
}

// TestReplicaLeavesAFailedNode checks that a replica is evicted from a failed node within a minute, and does not tolerate the
// out-of-service taint.
func TestReplicaLeavesAFailedNode(t *testing.T) {
	pod := find[appsv1.Deployment](t, kustomized(t, kustomization)).Spec.Template.Spec
	// stays returns how many seconds the pod tolerates a taint, or nil if there is no limit.
	stays := func(taint corev1.Taint) *int64 {
		for i := range pod.Tolerations {
			if tol := pod.Tolerations[i]; (tol.Key == taint.Key || tol.Key == "") && (tol.Effect == taint.Effect || tol.Effect == "") {
				return tol.TolerationSeconds
			}
		}
		return new(int64)
	}
	for _, key := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		if s := stays(corev1.Taint{Key: key, Effect: corev1.TaintEffectNoExecute}); s == nil || *s == 0 || *s > 60 {
			t.Errorf("%s: got the tolerations %v, want a limit of 1 to 60 seconds", key, pod.Tolerations)
		}
	}
	for _, effect := range []corev1.TaintEffect{corev1.TaintEffectNoExecute, corev1.TaintEffectNoSchedule} {
		if s := stays(corev1.Taint{Key: corev1.TaintNodeOutOfService, Effect: effect}); s == nil || *s != 0 {
			t.Errorf("the out-of-service taint is tolerated")
		}
	}
}

// TestControlPlaneIsTolerated covers the taints of kubeadm and OpenShift. TestSameObjects extends this
// test and the next to the chart.
func TestControlPlaneIsTolerated(t *testing.T) {
	pod := find[appsv1.Deployment](t, kustomized(t, kustomization)).Spec.Template.Spec
	for _, key := range []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"} {
		if !slices.Contains(pod.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}) {
			t.Errorf("%s is not tolerated", key)
		}
	}
}

// TestSlowStartIsTolerated checks that no liveness probe can kill a container in its first 5 minutes.
func TestSlowStartIsTolerated(t *testing.T) {
	for _, c := range find[appsv1.Deployment](t, kustomized(t, kustomization)).Spec.Template.Spec.Containers {
		p := c.StartupProbe
		if p == nil || p.PeriodSeconds*p.FailureThreshold < 300 {
			t.Fatalf("%s has the startup probe %v, want one that allows 300 seconds", c.Name, p)
		}
		// Readiness depends on the API server, whose outage must not restart the pod.
		if p.HTTPGet.String() != c.LivenessProbe.HTTPGet.String() {
			t.Errorf("%s is probed at %v while it starts, and at %v later", c.Name, p.HTTPGet, c.LivenessProbe.HTTPGet)
		}
	}
}

// TestOtherNamespace checks that a release in another namespace does not use the namespace nodefence. The namespaces
// for Node Events and for other components' Leases are fixed.
func TestOtherNamespace(t *testing.T) {
	all, notes, err := renderChart(t, "fencing", "{retire: true, fast: true, alerts: true, medik8s: true}")
	if err != nil {
		t.Fatal(err)
	}
	here := []string{"", "fencing", "default", corev1.NamespaceNodeLease, "medik8s-leases"}
	for id, u := range all {
		body, err := u.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(here, u.GetNamespace()) || strings.Contains(string(body), `"namespace":"nodefence"`) || strings.Contains(string(body), "serviceaccount:nodefence:") || strings.Contains(string(body), "-n nodefence ") {
			t.Errorf("%s is in, or refers to, the wrong namespace", id)
		}
	}
	config := find[corev1.ConfigMap](t, all).Data["config.yaml"]
	if !strings.Contains(config, "secret: {namespace: fencing, name: bmc}") || strings.Contains(config, "namespace: nodefence") {
		t.Errorf("the configuration names a Secret that the Role does not cover:\n%s", config)
	}
	if !strings.Contains(notes, "kubectl -n fencing create secret generic bmc") {
		t.Errorf("the notes name another namespace:\n%s", notes)
	}
	for id := range maps.Keys(kustomized(t, kustomization)) {
		if strings.HasPrefix(id, "CustomResourceDefinition/") && all[id] == nil {
			t.Errorf("%s is missing", id)
		}
	}
}
