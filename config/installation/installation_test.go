package installation

import (
	"maps"
	"strings"
	"testing"
	"testing/fstest"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"
)

// TestFirstMissing checks that the cluster's object may have more fields than the manifest, but must not lack any.
func TestFirstMissing(t *testing.T) {
	type m = map[string]any
	want := m{"spec": m{
		"description": "words", "replicas": int64(2), "paused": false, "empty": m{},
		"versions": []any{m{"name": "v1", "served": true}, m{"name": "v2", "served": true}},
		"verbs":    []any{"get", "list"},
	}}
	for name, c := range map[string]struct {
		have m
		at   string
	}{
		"the same":            {want, ""},
		"another description": {m{"spec": m{"description": "text", "replicas": int64(2), "versions": want["spec"].(m)["versions"], "verbs": want["spec"].(m)["verbs"]}}, ""},
		"more, in another order": {m{"spec": m{
			"replicas": int64(2), "more": 1,
			"versions": []any{m{"name": "v3"}, m{"name": "v2", "served": true, "storage": true}, m{"name": "v1", "served": true}},
			"verbs":    []any{"watch", "list", "get"},
		}}, ""},
		"another number":    {m{"spec": m{"replicas": int64(1)}}, ".spec.replicas"},
		"a missing verb":    {m{"spec": m{"replicas": int64(2), "verbs": []any{"get"}}}, ".spec.verbs[1]"},
		"not served":        {m{"spec": m{"replicas": int64(2), "verbs": []any{"get", "list"}, "versions": []any{m{"name": "v1", "served": true}, m{"name": "v2"}}}}, ".spec.versions[1](v2).served"},
		"a missing version": {m{"spec": m{"replicas": int64(2), "verbs": []any{"get", "list"}, "versions": []any{m{"name": "v1", "served": true}}}}, ".spec.versions[1](v2)"},
		"nothing":           {m{}, ".spec.replicas"},
		"another type":      {m{"spec": "x"}, ".spec.replicas"},
	} {
		if got := firstMissing(c.have, want, ""); got != c.at {
			t.Errorf("%s: %q is missing, want %q", name, got, c.at)
		}
	}
}

const files = `
apiVersion: v1
kind: ServiceAccount
metadata:
  name: nodefence
  namespace: nodefence
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence
  namespace: nodefence
rules:
- {apiGroups: [""], resources: [secrets], resourceNames: [bmc], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence
  namespace: nodefence
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: nodefence}
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
---
apiVersion: v1
kind: Namespace
metadata:
  name: nodefence
`

// TestOtherNamespace checks that objects, accounts and remedies follow the namespace in which nodefence is installed.
func TestOtherNamespace(t *testing.T) {
	all, err := read(fstest.MapFS{"a.yaml": {Data: []byte(files)}}, "fencing", nil)
	if err != nil {
		t.Fatal(err)
	}
	scraper := all[len(all)-1]
	scraper.Unstructured = &unstructured.Unstructured{Object: map[string]any{"kind": "ServiceAccount", "metadata": map[string]any{"name": "scraper", "annotations": map[string]any{neededForAnnotation: "x"}}}}
	if got := ownAccount(append([]manifest{scraper}, all...)); got != "system:serviceaccount:fencing:nodefence" {
		t.Errorf("the controller's account is %s, want system:serviceaccount:fencing:nodefence", got)
	}
	if len(all) != 4 || all[0].GetKind() != "Namespace" || all[0].GetName() != "fencing" {
		t.Fatalf("got %d manifests, and the first is %s %s; want 4, starting with Namespace fencing", len(all), all[0].GetKind(), all[0].GetName())
	}
	needs, err := needsOf(all)
	if err != nil || len(needs) != 1 {
		t.Fatalf("got %+v and error %v, want one required permission", needs, err)
	}
	if n := needs[0]; n.Account != "system:serviceaccount:fencing:nodefence" || n.Namespace != "fencing" || n.remedy(n.Account) != "nodefence manifests --namespace fencing a.yaml | kubectl apply -f -" {
		t.Errorf("got %+v with the remedy %s, want both in the namespace fencing", n, n.remedy(n.Account))
	}
	// The Secret in the manifests is an example, until the configuration names it.
	c := Configured{Secrets: []types.NamespacedName{{Namespace: "nodefence", Name: "bmc"}}}
	if c.reads(needs[0]) {
		t.Error("a Secret in another namespace matches the configured one")
	}
	c.Secrets[0].Namespace = "fencing"
	if !c.reads(needs[0]) {
		t.Error("the configured Secret is treated as an example")
	}
}

const optionalObjects = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: viewer}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [get, watch]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: alerts
  namespace: nodefence
  annotations: {nodefence.io/needed-for: monitoring.coreos.com}
spec: {groups: []}
`

// TestOptionalObjects checks that missing objects for users and monitoring are reported as warnings, because nodefence
// itself works without them.
func TestOptionalObjects(t *testing.T) {
	role := func(verbs ...any) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": map[string]any{"name": "viewer"},
			"rules": []any{map[string]any{"apiGroups": []any{""}, "resources": []any{"nodes"}, "verbs": verbs}},
		}}
	}
	for name, c := range map[string]struct {
		have     []runtime.Object
		operator bool
		want     map[string]Status
	}{
		"nothing is there":       {nil, true, map[string]Status{"ClusterRole viewer": Weak, "PrometheusRule alerts in nodefence": Weak}},
		"no Prometheus Operator": {nil, false, map[string]Status{"ClusterRole viewer": Weak}},
		"an older role":          {[]runtime.Object{role("get")}, false, map[string]Status{"ClusterRole viewer": Weak}},
		"the role":               {[]runtime.Object{role("get", "watch")}, false, map[string]Status{"ClusterRole viewer": OK}},
	} {
		client := fake.NewSimpleDynamicClient(runtime.NewScheme(), c.have...)
		findings, err := Check(t.Context(), Cluster{Client: client, Namespace: DefaultNamespace},
			fstest.MapFS{"a.yaml": {Data: []byte(files)}, "b.yaml": {Data: []byte(optionalObjects)}}, Configured{Features: map[string]bool{Monitoring: c.operator}})
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]Status{}
		for _, f := range findings {
			if strings.Contains(f.What, "viewer") || strings.Contains(f.What, "alerts") {
				got[f.What] = f.Status
				if f.Status != OK && f.Remedy != "nodefence manifests b.yaml | kubectl apply -f -" {
					t.Errorf("%s: the remedy for %s is %q, want it to apply b.yaml", name, f.What, f.Remedy)
				}
			}
			if f.What == "Role nodefence in nodefence" {
				t.Errorf("%s: got a finding for nodefence's own Role, want only its effective permissions checked", name)
			}
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// TestOnlyTheStandbysLeaseIsOptional checks the Role of an earlier version, and one that lacks a permission for the leader's Lease.
func TestOnlyTheStandbysLeaseIsOptional(t *testing.T) {
	client := fake.NewSimpleDynamicClient(runtime.NewScheme())
	client.PrependReactor("create", "subjectaccessreviews", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"allowed": false}}}, nil
	})
	for name, want := range map[string]Status{"nodefence-standby": Weak, "nodefence": Missing, "nodefence-storm": Missing} {
		lease := need{Account: "controller", Group: "coordination.k8s.io", Resource: "leases", Name: name, Verbs: []string{"update"}, role: "apply the Role", bound: true}
		if got := (Cluster{Client: client}).checkPermissions(t.Context(), []need{lease}); len(got) != 1 || got[0].Status != want || got[0].Remedy != lease.role {
			t.Errorf("%s: got %+v, want one finding that is %s and has a remedy", name, got, want)
		}
	}
}
