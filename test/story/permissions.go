package story

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes"

	"github.com/nodefence/nodefence/config"
)

// ExactPermissions checks that nodefence's service account has exactly the permissions in config/rbac, apart from those
// that every account has.
func ExactPermissions(ctx context.Context, w *World) error {
	const medik8s = "rbac/medik8s/medik8s.yaml"
	written, err := declaredPermissions("rbac/rbac.yaml", "rbac/owners.yaml", "rbac/retire/retire.yaml", "rbac/fast/fast.yaml", "rbac/impact.yaml", medik8s)
	if err != nil {
		return err
	}
	if err := w.addMedik8s(ctx, medik8s); err != nil {
		return err
	}
	for _, ns := range []string{namespace, metav1.NamespaceDefault, metav1.NamespaceSystem, corev1.NamespaceNodeLease, medik8sNamespace} {
		has, err := w.permissionsOf(ctx, "nodefence", ns)
		if err != nil {
			return err
		}
		everybody, err := w.permissionsOf(ctx, "default", ns)
		if err != nil {
			return err
		}
		for permission := range everybody {
			delete(has, permission)
		}
		var wants []string
		for permission := range written {
			if permission.namespace == "" || permission.namespace == ns {
				wants = append(wants, permission.what)
			}
		}
		slices.Sort(wants)
		wants = slices.Compact(wants)
		if got := sortedKeys(has); !slices.Equal(got, wants) {
			return failf("permissions in namespace %s: got\n%s\nwant\n%s", ns, strings.Join(got, "\n"), strings.Join(wants, "\n"))
		}
	}
	return nil
}

// medik8sNamespace is where Medik8s keeps its Leases.
const medik8sNamespace = "medik8s-leases"

// addMedik8s creates Medik8s' namespace, and applies nodefence's manifest for it.
func (w *World) addMedik8s(ctx context.Context, file string) error {
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: medik8sNamespace}}
	if _, err := w.Cluster.Admin.CoreV1().Namespaces().Create(ctx, ns, metav1.CreateOptions{}); err != nil {
		return err
	}
	body, err := config.Manifests.ReadFile(file)
	if err != nil {
		return err
	}
	return w.apply(ctx, body)
}

// permission is one verb on one resource, in a namespace or in all.
type permission struct{ what, namespace string }

// declaredPermissions returns the permissions of the roles in the files.
func declaredPermissions(files ...string) (map[permission]bool, error) {
	permissions := map[permission]bool{}
	for _, file := range files {
		body, err := config.Manifests.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for d := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(body), 4096); ; {
			var r rbacv1.Role // a ClusterRole's rules have the same form
			if err := d.Decode(&r); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return nil, err
			}
			for i := range r.Rules {
				for _, what := range expandRule(r.Rules[i].Verbs, r.Rules[i].APIGroups, r.Rules[i].Resources, r.Rules[i].ResourceNames) {
					permissions[permission{what, r.Namespace}] = true
				}
			}
		}
	}
	return permissions, nil
}

func (w *World) permissionsOf(ctx context.Context, account, ns string) (map[string]bool, error) {
	cfg, err := w.Cluster.ServiceAccountConfig(ctx, namespace, account)
	if err != nil {
		return nil, err
	}
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return nil, err
	}
	review, err := client.AuthorizationV1().SelfSubjectRulesReviews().Create(ctx,
		&authorizationv1.SelfSubjectRulesReview{Spec: authorizationv1.SelfSubjectRulesReviewSpec{Namespace: ns}}, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	permissions := map[string]bool{}
	for _, r := range review.Status.ResourceRules {
		for _, permission := range expandRule(r.Verbs, r.APIGroups, r.Resources, r.ResourceNames) {
			permissions[permission] = true
		}
	}
	return permissions, nil
}

// expandRule returns one line for each verb on each resource.
func expandRule(verbs, groups, resources, names []string) (permissions []string) {
	if len(names) == 0 {
		names = []string{"*"}
	}
	for _, verb := range verbs {
		for _, group := range groups {
			for _, resource := range resources {
				for _, name := range names {
					permissions = append(permissions, verb+" "+resource+"."+group+" "+name)
				}
			}
		}
	}
	return permissions
}

func sortedKeys(m map[string]bool) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
