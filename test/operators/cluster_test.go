//go:build integration

package operators

import (
	"context"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/restmapper"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/test/controlplane"
)

// users maps the test tokens to accounts. The accounts of the conformance suite have the roles from the drivers'
// documentation.
var users = map[string]string{"cAnArY-op": "fencer", "cAnArY-rd": "watcher", "cAnArY-half": "halfway"}

// partialRole is a role with only the permissions that are needed to read a running virtual machine.
const partialRole = `apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: halfway}
rules:
- {apiGroups: [kubevirt.io], resources: [virtualmachines, virtualmachineinstances], verbs: [get]}
- {apiGroups: [""], resources: [nodes], verbs: [get]}`

// cluster is the API server that all tests share. The first test that needs it starts it.
var cluster struct {
	once    sync.Once
	err     error
	running *controlplane.Cluster
	admin   *dynamic.DynamicClient
}

func TestMain(m *testing.M) {
	code := m.Run()
	if cluster.running != nil {
		cluster.running.Stop()
	}
	os.Exit(code)
}

// server returns an administrator's client for the API server, which has all CRDs and roles installed.
func server(t *testing.T) *dynamic.DynamicClient {
	t.Helper()
	cluster.once.Do(func() { cluster.err = startCluster(t) })
	if cluster.err != nil {
		t.Fatal(cluster.err)
	}
	return cluster.admin
}

func startCluster(t *testing.T) error {
	binaries, err := controlplane.EnsureBinaries(context.Background(), writer{t})
	if err != nil {
		return err
	}
	c, err := controlplane.Start(context.Background(), controlplane.Options{Binaries: binaries, APIServerOnly: true, Users: users})
	if err != nil {
		return err
	}
	cluster.running = c
	if cluster.admin, err = dynamic.NewForConfig(c.RESTConfig()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	definitions, err := os.ReadFile("testdata/crds.yaml")
	if err != nil {
		return err
	}
	if err := apply(ctx, string(definitions)); err != nil {
		return err
	}
	for _, driver := range []string{"metal3", "kubevirt", "tinkerbell"} {
		page, err := os.ReadFile("../../docs/providers/" + driver + ".md")
		if err != nil {
			return err
		}
		if err := apply(ctx, roles(string(page))); err != nil {
			return err
		}
		for role, names := range map[string][]string{"-read": {"fencer", "watcher"}, "-power": {"fencer"}} {
			if err := bind(ctx, "nodefence-"+driver+role, names); err != nil {
				return err
			}
		}
	}
	if err := apply(ctx, partialRole); err != nil {
		return err
	}
	if err := bind(ctx, "halfway", []string{"halfway"}); err != nil {
		return err
	}
	return awaitCRDs(ctx, c)
}

type writer struct{ t *testing.T }

func (w writer) Write(b []byte) (int, error) {
	w.t.Log(strings.TrimRight(string(b), "\n"))
	return len(b), nil
}

var yamlBlock = regexp.MustCompile("(?ms)^( *)```yaml\n(.*?)\n *```$")

// roles returns the ClusterRoles in a documentation page.
func roles(page string) string {
	var found []string
	for _, m := range yamlBlock.FindAllStringSubmatch(page, -1) {
		if block := strings.ReplaceAll("\n"+m[2], "\n"+m[1], "\n"); strings.Contains(block, "kind: ClusterRole\n") {
			found = append(found, strings.TrimPrefix(block, "\n"))
		}
	}
	return strings.Join(found, "\n---\n")
}

// apply creates the objects in a YAML text.
func apply(ctx context.Context, text string) error {
	for _, document := range strings.Split(text, "\n---\n") {
		var o unstructured.Unstructured
		if err := yaml.Unmarshal([]byte(document), &o.Object); err != nil {
			return err
		}
		kind, _ := meta.UnsafeGuessKindToResource(o.GroupVersionKind())
		if _, err := cluster.admin.Resource(kind).Create(ctx, &o, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	return nil
}

func bind(ctx context.Context, role string, names []string) error {
	binding, err := yaml.Marshal(map[string]any{
		"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": map[string]any{"name": role},
		"roleRef":  map[string]any{"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role},
		"subjects": subjects(names),
	})
	if err != nil {
		return err
	}
	return apply(ctx, string(binding))
}

func subjects(names []string) (out []any) {
	for _, n := range names {
		out = append(out, map[string]any{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": n})
	}
	return out
}

// awaitCRDs waits until the API server serves the CRDs.
func awaitCRDs(ctx context.Context, c *controlplane.Cluster) error {
	d, err := discovery.NewDiscoveryClientForConfig(c.RESTConfig())
	if err != nil {
		return err
	}
	for {
		mapper := restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(d))
		var missing error
		for _, k := range []schema.GroupVersionKind{
			{Group: "metal3.io", Version: "v1alpha1", Kind: "BareMetalHost"}, {Group: "kubevirt.io", Version: "v1", Kind: "VirtualMachine"},
			{Group: "kubevirt.io", Version: "v1", Kind: "VirtualMachineInstance"}, {Group: "tinkerbell.org", Version: "v1alpha1", Kind: "Hardware"},
			{Group: "bmc.tinkerbell.org", Version: "v1alpha1", Kind: "Machine"}, {Group: "bmc.tinkerbell.org", Version: "v1alpha1", Kind: "Job"},
		} {
			if _, err := mapper.RESTMapping(k.GroupKind(), k.Version); err != nil {
				missing = err
			}
		}
		if missing == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return missing
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// object is a shorthand for the fields of objects.
type object = map[string]any

// objectRef refers to one object in the API server.
type objectRef struct {
	t    *testing.T
	in   dynamic.ResourceInterface
	name string
}

func create(t *testing.T, admin dynamic.Interface, kind schema.GroupVersionResource, o object) objectRef {
	t.Helper()
	u := &unstructured.Unstructured{Object: o}
	var in dynamic.ResourceInterface = admin.Resource(kind)
	if u.GetNamespace() != "" {
		in = admin.Resource(kind).Namespace(u.GetNamespace())
	}
	if _, err := in.Create(context.Background(), u, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	return objectRef{t, in, u.GetName()}
}

// patch applies a merge patch, in which nil removes a field.
func (x objectRef) patch(fields object, subresources ...string) {
	body, err := json.Marshal(fields)
	if err == nil {
		_, err = x.in.Patch(context.Background(), x.name, types.MergePatchType, body, metav1.PatchOptions{}, subresources...)
	}
	if err != nil {
		x.t.Errorf("patch %s: %v", x.name, err)
	}
}

func (x objectRef) get() *unstructured.Unstructured {
	o, err := x.in.Get(context.Background(), x.name, metav1.GetOptions{})
	if err != nil {
		x.t.Errorf("get %s: %v", x.name, err)
		return &unstructured.Unstructured{Object: object{}}
	}
	return o
}

// field returns a nested field as text. A value that is not a string is encoded as JSON, so a missing field is "null".
func field(o *unstructured.Unstructured, path ...string) string {
	v, _, _ := unstructured.NestedFieldNoCopy(o.Object, path...)
	if s, ok := v.(string); ok {
		return s
	}
	b, _ := json.Marshal(v)
	return string(b)
}
