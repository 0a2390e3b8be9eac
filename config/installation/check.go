package installation

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

// Status is what became of one thing that nodefence needs.
type Status string

// The states. Missing: nodefence cannot do its work, or is less protected than it should
// be. Weak: it can, and something should be looked at. Unknown: it could not be found out.
const (
	OK      Status = "ok"
	Missing Status = "missing"
	Weak    Status = "weak"
	Unknown Status = "unknown"
)

// Finding is one thing that nodefence needs of the cluster.
type Finding struct {
	Status  Status `json:"status"`
	What    string `json:"what"`
	Message string `json:"message,omitempty"`
	// Remedy is a command, or words where no command mends it.
	Remedy string `json:"remedy,omitempty"`
}

// Cluster is what is compared.
type Cluster struct {
	Client dynamic.Interface
	// Namespace is where nodefence runs.
	Namespace string
	// Self is by which name the API server knows us.
	Self string
	// Account is what the controller runs as; empty for the manifests' own.
	Account string
}

// Configured is what a configuration asks for beyond what all need.
type Configured struct {
	// Features are the fields that manifests may be needed for (NeededFor), and whether
	// they are in use.
	Features map[string]bool
	// Secrets are those that the controller reads.
	Secrets []types.NamespacedName
}

func (c Configured) reads(n need) bool {
	return slices.Contains(c.Secrets, types.NamespacedName{Namespace: n.Namespace, Name: n.Name})
}

// Look compares the cluster with the manifests.
func Look(ctx context.Context, c Cluster, files fs.FS, configured Configured) ([]Finding, error) {
	manifests, err := read(files, c.Namespace, configured.Features)
	if err != nil {
		return nil, err
	}
	var findings []Finding
	for _, m := range manifests {
		// Of nodefence's own roles only what they allow counts: others may have given it.
		if m.GroupVersionKind().Group == rbacGroup && !isUserRole(m, manifests) {
			continue
		}
		f := c.object(ctx, m)
		if f.Status != OK && m.optional() {
			f.Status = Weak
		}
		findings = append(findings, f)
	}
	needs, err := needsOf(manifests)
	if err != nil {
		return nil, err
	}
	// The manifests name an example.
	needs = slices.DeleteFunc(needs, func(n need) bool { return n.Resource == "secrets" && !configured.reads(n) })
	for _, s := range configured.Secrets {
		if n := (need{Namespace: s.Namespace, Resource: "secrets", Name: s.Name, Verbs: []string{"get"}}); !covered(needs, n) {
			needs = append(needs, n.forSecret(ownAccount(manifests)))
		}
	}
	return append(findings, c.permissions(ctx, needs)...), ctx.Err()
}

// object looks whether the object is there, and has all that the manifest has.
func (c Cluster) object(ctx context.Context, m manifest) Finding {
	f := Finding{Status: OK, What: m.GetKind() + " " + m.GetName()}
	if m.GetNamespace() != "" {
		f.What += " in " + m.GetNamespace()
	}
	resource, _ := meta.UnsafeGuessKindToResource(m.GroupVersionKind())
	have, err := c.Client.Resource(resource).Namespace(m.GetNamespace()).Get(ctx, m.GetName(), metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err) && apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse):
		f.Status, f.Message = Missing, fmt.Sprintf("the API server does not serve %s", m.GroupVersionKind())
		f.Remedy = "upgrade Kubernetes, then run: " + m.apply()
		return f
	case apierrors.IsNotFound(err):
		f.Status = Missing
		f.Message = "does not exist"
	case err != nil:
		f.Status, f.Message, f.Remedy = Unknown, err.Error(), "retry with an account that is allowed to read it"
		return f
	default:
		f.Message = differs(have, m)
		if f.Message == "" {
			return f
		}
		f.Status = Missing
	}
	f.Remedy = m.apply()
	return f
}

// differs says what is missing in an object that is there.
func differs(have *unstructured.Unstructured, m manifest) string {
	want := maps.Clone(m.Object)
	for _, k := range []string{"apiVersion", "kind", "metadata", "status"} {
		delete(want, k)
	}
	if path := firstMissing(have.Object, want, ""); path != "" {
		return "differs from what this version of nodefence requires, at " + strings.TrimPrefix(path, ".")
	}
	if have.GetKind() == "CustomResourceDefinition" && !established(have) {
		return "exists, but the API server does not serve it (its Established condition is not True)"
	}
	return ""
}

func established(crd *unstructured.Unstructured) bool {
	conditions, _, _ := unstructured.NestedSlice(crd.Object, "status", "conditions")
	for _, c := range conditions {
		if c, ok := c.(map[string]any); ok && c["type"] == "Established" {
			return c["status"] == "True"
		}
	}
	return false
}
