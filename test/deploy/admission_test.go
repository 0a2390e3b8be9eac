package deploy

import (
	"context"
	"slices"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/initializer"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/util/compatibility"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
)

// admit starts the API server's admission plugin with the installed policies, and returns a function that validates a
// request.
func admit(t *testing.T, all objects) func(admission.Attributes) error {
	t.Helper()
	stored := []runtime.Object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceDefault}}}
	policies := 0
	for _, id := range all.names() {
		switch o := decode(t, all[id]).(type) {
		case *admissionregistrationv1.ValidatingAdmissionPolicy:
			policies++
			// The API server's defaults.
			o.Spec.MatchConstraints.NamespaceSelector, o.Spec.MatchConstraints.ObjectSelector = &metav1.LabelSelector{}, &metav1.LabelSelector{}
			stored = append(stored, o)
		case *admissionregistrationv1.ValidatingAdmissionPolicyBinding:
			stored = append(stored, o)
		}
	}
	if policies == 0 {
		t.Fatal("no admission policies are installed")
	}
	client := fake.NewClientset(stored...)
	factory := informers.NewSharedInformerFactory(client, 0)
	plugin, err := validating.NewPlugin(nil)
	if err != nil {
		t.Fatal(err)
	}
	initializer.New(client, dynamicfake.NewSimpleDynamicClient(scheme.Scheme), factory, rolesOf(t, all), utilfeature.DefaultFeatureGate,
		compatibility.DefaultBuildEffectiveVersion(), t.Context().Done(), meta.NewDefaultRESTMapper(nil)).Initialize(plugin)
	if err := plugin.ValidateInitialization(); err != nil {
		t.Fatal(err)
	}
	factory.Start(t.Context().Done())
	if !plugin.WaitForReady() {
		t.Fatal("the admission plugin did not load the policies")
	}
	interfaces := admission.NewObjectInterfacesFromScheme(scheme.Scheme)
	return func(a admission.Attributes) error { return plugin.Validate(t.Context(), a, interfaces) }
}

// roles is an authorizer for the policies' permission checks, backed by the installed ClusterRoles.
type roles map[string][]rbacv1.PolicyRule

// bound maps each test user to a ClusterRole.
var bound = map[string]string{nodefence: "nodefence", operator: "nodefence-operator", maintainer: "nodefence-maintainer"}

func rolesOf(t *testing.T, all objects) roles {
	t.Helper()
	r := roles{}
	for _, id := range all.names() {
		if role, ok := decode(t, all[id]).(*rbacv1.ClusterRole); ok {
			r[role.Name] = role.Rules
		}
	}
	return r
}

// Authorize allows the request if a rule of the user's role permits it.
func (r roles) Authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	for _, rule := range r[bound[a.GetUser().GetName()]] {
		if slices.Contains(rule.APIGroups, a.GetAPIGroup()) && slices.Contains(rule.Resources, a.GetResource()) && slices.Contains(rule.Verbs, a.GetVerb()) {
			return authorizer.DecisionAllow, "", nil
		}
	}
	return authorizer.DecisionNoOpinion, "", nil
}

// ConditionsAwareAuthorize returns the decision of Authorize, without conditions.
func (r roles) ConditionsAwareAuthorize(ctx context.Context, a authorizer.Attributes) authorizer.ConditionsAwareDecision {
	return authorizer.ConditionsAwareDecisionFromParts(r.Authorize(ctx, a))
}

// EvaluateConditions is never called.
func (roles) EvaluateConditions(context.Context, authorizer.ConditionsAwareDecision, authorizer.ConditionsData) (authorizer.Decision, string, error) {
	return authorizer.DecisionDeny, "", authorizer.ErrorConditionEvaluationNotSupported
}
