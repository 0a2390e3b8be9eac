// Package installation compares a cluster with the manifests that an operator applies:
// what of them is missing, and which command mends it.
//
// What lives here: reading the manifests, which are the one truth about what nodefence
// needs, and asking the API server. What must not: lists of permissions or objects. A new
// file in config/crd or config/rbac is checked without a change here.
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
)

// NeededFor is the annotation of an object that only some installations need. Its value is
// the field of the configuration that needs it, such as untaint.deleteNodeAfter, or what else
// the cluster has.
const NeededFor = "nodefence.io/needed-for"

// DefaultNamespace is where the manifests, as they are written, put nodefence.
const DefaultNamespace = "nodefence"

// In gives a manifest for another namespace, by the same rules as the Helm chart.
func In(text []byte, namespace string) []byte {
	return []byte(strings.NewReplacer(
		"namespace: "+DefaultNamespace, "namespace: "+namespace,
		"system:serviceaccount:"+DefaultNamespace+":", "system:serviceaccount:"+namespace+":",
		"kind: Namespace\nmetadata:\n  name: "+DefaultNamespace, "kind: Namespace\nmetadata:\n  name: "+namespace,
	).Replace(string(text)))
}

// manifest is one object of one file.
type manifest struct {
	file, namespace string
	*unstructured.Unstructured
}

// read gives all objects that a configuration with these features needs, the namespace
// first: the others may lie in it.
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
		for documents := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(In(text, namespace)), 4096); ; {
			var document runtime.RawExtension
			if err := documents.Decode(&document); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			m := manifest{file: path, namespace: namespace, Unstructured: &unstructured.Unstructured{}}
			// As the API server's answers are read: whole numbers stay whole.
			if err := json.Unmarshal(document.Raw, &m.Object); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			if len(m.Object) == 0 {
				continue // comments alone
			}
			feature := m.GetAnnotations()[NeededFor]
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

// Monitoring is the API group of the Prometheus Operator, and what the alerts are needed for.
const Monitoring = "monitoring.coreos.com"

// dispensable tells whether nodefence does its own work without the object: people are worse
// off, and may have something of their own in its place.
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

// apply is the command that applies the manifest's file, as this binary has it.
func (m manifest) apply() string {
	where := ""
	if m.namespace != DefaultNamespace {
		where = "--namespace " + m.namespace + " "
	}
	return "nodefence manifests " + where + m.file + " | kubectl apply -f -"
}
