//go:build integration

package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// TestUpgrade applies this version's manifests over an earlier installation, then rolls back. Neither step may lose or
// change a stored record.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	ctx, c := bareCluster(t, 10*time.Minute, controlplane.Options{})
	root, err := controlplane.Root()
	must(t, err)
	operator := shell{dir: root, env: append(os.Environ(), "KUBECONFIG="+c.Kubeconfig(), "PATH="+c.Binaries().Dir+":"+os.Getenv("PATH"))}
	earlier := t.TempDir()
	operator.run(ctx, t, "git archive "+story.EarlierCommit+" config | tar -x -C "+earlier)
	before := "kubectl apply -k " + filepath.Join(earlier, "config", "deploy")

	operator.run(ctx, t, before)
	client, err := dynamic.NewForConfig(c.RESTConfig())
	must(t, err)
	written := map[schema.GroupVersionResource]map[string]any{}
	for _, kind := range []schema.GroupVersionResource{v1alpha1.FencingCases, v1alpha1.FencingMachines} {
		written[kind] = store(ctx, t, client, kind, filepath.Join(root, "test", "promises", "testdata", story.EarlierCommit[:8], "stored", kind.Resource+".json"))
	}
	const after = "kubectl apply --validate=strict -k config/deploy"
	for _, line := range []string{after, before} {
		if out := operator.run(ctx, t, line); strings.Contains(out, "Warning") || !strings.Contains(out, "customresourcedefinition.apiextensions.k8s.io/fencingcases.nodefence.io configured") {
			t.Errorf("%s printed a warning or did not update the FencingCase CRD", line)
		}
		for kind, want := range written {
			if got := records(ctx, t, client, kind); !reflect.DeepEqual(got, want) {
				t.Errorf("after %s, the %s changed: got %v, want %v", line, kind.Resource, got, want)
			}
		}
	}
}

// store creates the earlier version's objects from a file, and returns them as stored.
func store(ctx context.Context, t *testing.T, client dynamic.Interface, kind schema.GroupVersionResource, file string) map[string]any {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	var objects []map[string]any
	must(t, json.Unmarshal(text, &objects))
	waitFor(t, 30*time.Second, "the API server to serve "+kind.Resource, func() bool {
		_, err := client.Resource(kind).List(ctx, metav1.ListOptions{})
		return err == nil
	})
	for _, o := range objects {
		meta, _ := o["metadata"].(map[string]any)
		u := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": v1alpha1.GroupVersion.String(), "kind": map[string]string{"fencingcases": "FencingCase", "fencingmachines": "FencingMachine"}[kind.Resource],
			"metadata": map[string]any{"name": meta["name"]},
		}}
		if spec, ok := o["spec"]; ok {
			u.Object["spec"] = spec
		}
		created, err := client.Resource(kind).Create(ctx, u, metav1.CreateOptions{})
		must(t, err)
		created.Object["status"] = o["status"]
		_, err = client.Resource(kind).UpdateStatus(ctx, created, metav1.UpdateOptions{})
		must(t, err)
	}
	all := records(ctx, t, client, kind)
	if len(all) == 0 || len(all) != len(objects) {
		t.Fatalf("got %d stored %s, want %d and at least 1", len(all), kind.Resource, len(objects))
	}
	return all
}

// records returns the spec and the status of each object.
func records(ctx context.Context, t *testing.T, client dynamic.Interface, kind schema.GroupVersionResource) map[string]any {
	t.Helper()
	list, err := client.Resource(kind).List(ctx, metav1.ListOptions{})
	must(t, err)
	all := map[string]any{}
	for _, o := range list.Items {
		all[o.GetName()] = []any{o.Object["spec"], o.Object["status"]}
	}
	return all
}
