// Package deploy compares the Helm and kustomize installations, validates their objects against the Kubernetes types,
// and tests the admission policies with the API server's own code. It is a separate module, so that nodefence does not
// depend on the libraries of Helm, kustomize and the API server.
package deploy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	chartv2 "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
)

const (
	chartDir = config + "/chart"
	notes    = "nodefence/templates/NOTES.txt"
)

// objects holds rendered manifests, keyed by "kind/namespace/name".
type objects map[string]*unstructured.Unstructured

func (o objects) names() []string { return slices.Sorted(maps.Keys(o)) }

// parse splits rendered YAML into objects. A duplicate fails the test, because one object would overwrite the other.
func parse(t *testing.T, text string) objects {
	t.Helper()
	out := objects{}
	for _, doc := range strings.Split("\n"+text, "\n---\n") {
		u := &unstructured.Unstructured{}
		if err := yaml.UnmarshalStrict([]byte(doc), &u.Object); err != nil {
			t.Fatalf("%v in\n%s", err, doc)
		}
		if len(u.Object) == 0 {
			continue // only comments
		}
		id := strings.Join([]string{u.GetKind(), u.GetNamespace(), u.GetName()}, "/")
		if out[id] != nil {
			t.Fatalf("%s is defined twice", id)
		}
		out[id] = u
	}
	return out
}

// kustomized returns the objects that `kubectl apply -k` applies.
func kustomized(t *testing.T, dir string) objects {
	t.Helper()
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	if err != nil {
		t.Fatal(err)
	}
	text, err := built.AsYaml()
	if err != nil {
		t.Fatal(err)
	}
	return parse(t, string(text))
}

// loadChart returns the chart and the parsed values.
func loadChart(t *testing.T, values string) (*chartv2.Chart, map[string]any) {
	t.Helper()
	chart, err := loader.LoadDir(chartDir)
	if err != nil {
		t.Fatal(err)
	}
	var given map[string]any
	if err := yaml.UnmarshalStrict([]byte(values), &given); err != nil {
		t.Fatal(err)
	}
	return chart, given
}

// renderFiles returns the output of each template.
func renderFiles(t *testing.T, chart *chartv2.Chart, namespace string, given map[string]any) (map[string]string, error) {
	release := common.ReleaseOptions{Name: "nodefence", Namespace: namespace, Revision: 1, IsInstall: true}
	all, err := util.ToRenderValues(chart, given, release, common.DefaultCapabilities)
	if err != nil {
		return nil, err
	}
	return engine.Engine{Strict: true}.RenderWithContext(t.Context(), chart, all)
}

// renderChart returns the objects that `helm install` applies, and the notes that it prints.
func renderChart(t *testing.T, namespace, values string) (out objects, printed string, err error) {
	t.Helper()
	chart, given := loadChart(t, values)
	files, err := renderFiles(t, chart, namespace, given)
	if err != nil {
		return nil, "", err
	}
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if name != notes {
			text.WriteString("\n---\n" + files[name])
		}
	}
	return parse(t, text.String()), files[notes], nil
}

// decode reads an object as the API server does with strict validation: a field that its
// type does not have is an error.
func decode(t *testing.T, u *unstructured.Unstructured) runtime.Object {
	t.Helper()
	body, err := u.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	obj, _, err := strict.Decode(body, nil, nil)
	if err != nil {
		t.Fatalf("%s %s: %v", u.GetKind(), u.GetName(), err)
	}
	return obj
}

var strict = func() runtime.Decoder {
	utilruntime.Must(apiextensionsv1.AddToScheme(scheme.Scheme))
	utilruntime.Must(monitoringv1.AddToScheme(scheme.Scheme))
	return serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer()
}()

// find returns the only object of type T.
func find[T any](t *testing.T, all objects) *T {
	t.Helper()
	var found []*T
	for _, id := range all.names() {
		if obj, ok := any(decode(t, all[id])).(*T); ok {
			found = append(found, obj)
		}
	}
	if len(found) != 1 {
		t.Fatalf("got %d objects of type %T, want 1", len(found), *new(T))
	}
	return found[0]
}
