package installation

import (
	"context"
	"fmt"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const rbacGroup = rbacv1.GroupName

// need is what one account must be allowed to do with one resource.
type need struct {
	Account               string
	Namespace             string // empty for the whole cluster
	Group, Resource, Name string
	Verbs                 []string
	// role is the command that makes the role, and, when bound is set, gives it to
	// Account. bind begins the command that gives it to the user that follows.
	role, bind string
	bound      bool
}

// remedy is the command that allows an account what is needed.
func (n need) remedy(account string) string {
	if n.bound && account == n.Account {
		return n.role
	}
	return n.role + " && " + n.bind + account
}

// String names the resource as kubectl does, and where it is.
func (n need) String() string {
	resource, sub, _ := strings.Cut(n.Resource, "/")
	s := schema.GroupResource{Group: n.Group, Resource: resource}.String()
	if sub != "" {
		s += "/" + sub
	}
	if n.Name != "" {
		s += " " + n.Name
	}
	if n.Namespace != "" {
		s += " in " + n.Namespace
	}
	return s
}

// forPeople tells whether the object is a role that no manifest binds: operators bind it to
// people of theirs.
func isUserRole(m manifest, manifests []manifest) bool {
	return strings.HasSuffix(m.GetKind(), "Role") && !slices.ContainsFunc(manifests, func(b manifest) bool {
		kind, _, _ := unstructured.NestedString(b.Object, "roleRef", "kind")
		name, _, _ := unstructured.NestedString(b.Object, "roleRef", "name")
		return kind == m.GetKind() && name == m.GetName()
	})
}

// needsOf reads out of the manifests what they allow to service accounts. Roles that they
// bind to nobody are for people.
func needsOf(manifests []manifest) ([]need, error) {
	var needs []need
	for _, m := range manifests {
		if m.GroupVersionKind().Group != rbacGroup || !strings.HasSuffix(m.GetKind(), "Binding") {
			continue
		}
		var binding rbacv1.RoleBinding // a ClusterRoleBinding has the same fields
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object, &binding); err != nil {
			return nil, fmt.Errorf("%s: %s %s: %w", m.file, m.GetKind(), m.GetName(), err)
		}
		i := slices.IndexFunc(manifests, func(r manifest) bool {
			return r.GetKind() == binding.RoleRef.Kind && r.GetName() == binding.RoleRef.Name && (r.GetNamespace() == "" || r.GetNamespace() == binding.Namespace)
		})
		if i < 0 {
			return nil, fmt.Errorf("%s: %s %s binds %s, which no manifest defines", m.file, m.GetKind(), m.GetName(), binding.RoleRef.Name)
		}
		var role rbacv1.Role
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(manifests[i].Object, &role); err != nil {
			return nil, fmt.Errorf("%s: %s %s: %w", m.file, role.Kind, role.Name, err)
		}
		for _, s := range binding.Subjects {
			if s.Kind == rbacv1.ServiceAccountKind {
				needs = append(needs, needsOfRules(role.Rules, need{
					Account: userOf(s.Namespace, s.Name), Namespace: binding.Namespace, role: m.apply(), bind: bindCommand(binding), bound: true,
				})...)
			}
		}
	}
	return needs, nil
}

// bindCommand begins a command that binds the same role to the user that follows.
func bindCommand(b rbacv1.RoleBinding) string {
	kind := "clusterrolebinding"
	where := ""
	if b.Namespace != "" {
		kind = "rolebinding"
		where = " --namespace " + b.Namespace
	}
	return fmt.Sprintf("kubectl create %s %s-account%s --%s %s --user ", kind, b.Name, where, strings.ToLower(b.RoleRef.Kind), b.RoleRef.Name)
}

func needsOfRules(rules []rbacv1.PolicyRule, n need) (needs []need) {
	for _, r := range rules {
		names := r.ResourceNames
		if len(names) == 0 {
			names = []string{""}
		}
		for _, group := range r.APIGroups {
			for _, resource := range r.Resources {
				for _, name := range names {
					n.Group = group
					n.Resource = resource
					n.Name = name
					n.Verbs = r.Verbs
					needs = append(needs, n)
				}
			}
		}
	}
	return needs
}

// covered tells whether the manifests' own needs are at least this one.
func covered(needs []need, n need) bool {
	return slices.ContainsFunc(needs, func(have need) bool {
		return have.Group == n.Group && have.Resource == n.Resource && (have.Namespace == "" || have.Namespace == n.Namespace) &&
			(have.Name == "" || have.Name == n.Name) && !slices.ContainsFunc(n.Verbs, func(v string) bool { return !slices.Contains(have.Verbs, v) })
	})
}

// forSecret completes the need of a Secret that no manifest knows.
func (n need) forSecret(account string) need {
	role := "nodefence-" + n.Name
	n.Account = account
	n.role = fmt.Sprintf("kubectl create role %s --namespace %s --verb get --resource secrets --resource-name %s", role, n.Namespace, n.Name)
	n.bind = fmt.Sprintf("kubectl create rolebinding %s --namespace %s --role %s --user ", role, n.Namespace, role)
	return n
}

// ownAccount is the account that the manifests create for the controller, which every
// installation has.
func ownAccount(manifests []manifest) string {
	for _, m := range manifests {
		if m.GetKind() == rbacv1.ServiceAccountKind && m.GetAnnotations()[NeededFor] == "" {
			return userOf(m.GetNamespace(), m.GetName())
		}
	}
	return ""
}

// userOf is the user name of a service account.
func userOf(namespace, name string) string {
	return "system:serviceaccount:" + namespace + ":" + name
}

// permissions asks whether the controller's account may do all that is needed.
func (c Cluster) permissions(ctx context.Context, needs []need) []Finding {
	findings := make([]Finding, 0, len(needs))
	for _, n := range needs {
		account := n.Account
		if c.Account != "" {
			account = c.Account
		}
		f := Finding{Status: OK, What: "permission for " + n.String(), Message: strings.Join(n.Verbs, ", ")}
		var denied []string
		for _, verb := range n.Verbs {
			allowed, err := c.allowed(ctx, account, n, verb)
			if err != nil {
				// The next question would end as this one did.
				return append(findings, Finding{
					Status: Unknown, What: "permissions of " + account, Message: err.Error(),
					Remedy: "retry as this account, or with an account that can create subjectaccessreviews",
				})
			}
			if !allowed {
				denied = append(denied, verb)
			}
		}
		if len(denied) > 0 {
			f.Status, f.Message, f.Remedy = Missing, fmt.Sprintf("%s may not %s", account, strings.Join(denied, ", ")), n.remedy(account)
		}
		findings = append(findings, f)
	}
	return findings
}

// allowed asks for ourselves, which everybody may, or for another account.
func (c Cluster) allowed(ctx context.Context, account string, n need, verb string) (bool, error) {
	resource, sub, _ := strings.Cut(n.Resource, "/")
	attributes := &authorizationv1.ResourceAttributes{Namespace: n.Namespace, Verb: verb, Group: n.Group, Resource: resource, Subresource: sub, Name: n.Name}
	kind := "SelfSubjectAccessReview"
	spec := any(&authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: attributes})
	if c.Self != account {
		kind = "SubjectAccessReview"
		spec = &authorizationv1.SubjectAccessReviewSpec{ResourceAttributes: attributes, User: account, Groups: groupsOf(account)}
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(spec)
	if err != nil {
		return false, err
	}
	gv := authorizationv1.SchemeGroupVersion
	review := &unstructured.Unstructured{Object: map[string]any{"apiVersion": gv.String(), "kind": kind, "spec": fields}}
	answer, err := c.Client.Resource(gv.WithResource(strings.ToLower(kind)+"s")).Create(ctx, review, metav1.CreateOptions{})
	if err != nil {
		return false, fmt.Errorf("check whether %s may %s %s: %w", account, verb, n, err)
	}
	allowed, _, err := unstructured.NestedBool(answer.Object, "status", "allowed")
	return allowed, err
}

// groupsOf gives the groups that the API server puts every account into.
func groupsOf(account string) []string {
	groups := []string{"system:authenticated"}
	if rest, ok := strings.CutPrefix(account, "system:serviceaccount:"); ok {
		namespace, _, _ := strings.Cut(rest, ":")
		groups = append(groups, "system:serviceaccounts", "system:serviceaccounts:"+namespace)
	}
	return groups
}
