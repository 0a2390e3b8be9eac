// Package installation compares a cluster with nodefence's manifests, and reports what is missing
// and how to fix it.
//
// The manifests are the only list of required objects and permissions, so a new file in config/crd
// or config/rbac is checked without a change here.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package installation

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/yaml"
	sigsyaml "sigs.k8s.io/yaml"
)

// neededForAnnotation is the annotation that marks an optional object. Its value is the configuration field,
// such as untaint.deleteNodeAfter, or the cluster feature that requires the object.
const neededForAnnotation = "nodefence.io/needed-for"

// DefaultNamespace is the namespace in the unmodified manifests.
const DefaultNamespace = "nodefence"

// InNamespace rewrites a manifest for another namespace, by the same rules as the Helm chart.
func InNamespace(text []byte, namespace string) []byte {
	return []byte(strings.NewReplacer(
		"namespace: "+DefaultNamespace, "namespace: "+YAMLName(namespace),
		"kubectl -n "+DefaultNamespace+" ", "kubectl -n "+namespace+" ",
		"system:serviceaccount:"+DefaultNamespace+":", "system:serviceaccount:"+namespace+":",
		"kind: Namespace\nmetadata:\n  name: "+DefaultNamespace, "kind: Namespace\nmetadata:\n  name: "+YAMLName(namespace),
	).Replace(string(text)))
}

// YAMLName returns the name of a Kubernetes object as a YAML string. A name such as 2024 or no needs quotes.
func YAMLName(name string) string {
	text, _ := sigsyaml.Marshal(name) // A string always encodes.
	return strings.TrimSpace(string(text))
}

// manifest is one object of one file.
type manifest struct {
	file, namespace string
	helm            bool // See Cluster.Helm.
	*unstructured.Unstructured
}

// read returns the objects that the features require. The Namespace comes first, because it
// contains the others.
func read(files fs.FS, namespace string, features map[string]bool) ([]manifest, error) {
	var all []manifest
	err := fs.WalkDir(files, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, path)
		if err != nil {
			return err
		}
		for documents := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(InNamespace(text, namespace)), 4096); ; {
			var document runtime.RawExtension
			if err := documents.Decode(&document); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			m := manifest{file: path, namespace: namespace, Unstructured: &unstructured.Unstructured{}}
			// Decode like an API response, so that integers stay integers.
			if err := json.Unmarshal(document.Raw, &m.Object); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			if len(m.Object) == 0 {
				continue // Only comments.
			}
			feature := m.GetAnnotations()[neededForAnnotation]
			needed, known := features[feature]
			if feature != "" && !known {
				return fmt.Errorf("%s: %s %s is needed for %q, which is not a known feature", path, m.GetKind(), m.GetName(), feature)
			}
			if feature == "" || needed {
				all = append(all, m)
			}
		}
	})
	slices.SortStableFunc(all, func(a, b manifest) int { return rank(a) - rank(b) })
	return all, err
}

// Monitoring is the API group of the Prometheus Operator, and the neededForAnnotation value of the alerts.
const Monitoring = "monitoring.coreos.com"

// optional reports whether the controller works without the object. Operators may have their own
// roles and alerts.
func (m manifest) optional() bool {
	group := m.GroupVersionKind().Group
	return group == rbacGroup || group == Monitoring
}

func rank(m manifest) int {
	if m.GetKind() == "Namespace" {
		return 0
	}
	return 1
}
