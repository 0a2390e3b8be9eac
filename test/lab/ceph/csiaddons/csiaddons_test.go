//go:build integration

package csiaddons_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab/ceph"
	"github.com/nodefence/nodefence/test/lab/ceph/csiaddons"
	"github.com/nodefence/nodefence/test/peers"
)

const (
	fenced   = "fencing operation successful"
	unfenced = "unfencing operation successful"
	address  = "203.0.113.7/32"
)

// memoryBlocklist is a Blocklist whose entries do not age.
type memoryBlocklist struct {
	mu      sync.Mutex
	entries map[string]time.Duration
	err     error
}

func (b *memoryBlocklist) AddToBlocklist(_ context.Context, cidr string, duration time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil && b.entries[cidr] == 0 {
		b.entries[cidr] = duration
	}
	return b.err
}

func (b *memoryBlocklist) RemoveFromBlocklist(_ context.Context, cidr string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		delete(b.entries, cidr)
	}
	return b.err
}

func (b *memoryBlocklist) BlocklistedFor(_ context.Context, cidr string) (time.Duration, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.entries[cidr], nil
}

func (b *memoryBlocklist) failWith(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.err = err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fixture is a driver with a class named rbd, and its running controller.
type fixture struct {
	t          *testing.T
	driver     *csiaddons.Driver
	blocklist  csiaddons.Blocklist
	controller *csiaddons.Controller
	fences     dynamic.ResourceInterface
}

func newFixture(t *testing.T, client dynamic.Interface, blocklist csiaddons.Blocklist) *fixture {
	t.Helper()
	f := &fixture{t: t, blocklist: blocklist, fences: client.Resource(csiaddons.NetworkFences), driver: &csiaddons.Driver{
		Client: client, Name: "rbd.csi.ceph.com", Namespace: "ceph",
		Clusters: map[string]csiaddons.Cluster{"main": {FSID: "fsid", Blocklist: blocklist}},
	}}
	must(t, f.driver.CreateClass(t.Context(), "rbd", "main"))
	f.start()
	t.Cleanup(func() {
		defer f.controller.Stop()
		ctx := context.WithoutCancel(t.Context())
		must(t, f.fences.DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}))
		f.eventually("all fences are deleted", func() bool {
			list, err := f.fences.List(ctx, metav1.ListOptions{})
			return err == nil && len(list.Items) == 0
		})
		must(t, client.Resource(csiaddons.NetworkFenceClasses).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}))
	})
	return f
}

func (f *fixture) start() {
	f.t.Helper()
	var err error
	f.controller, err = f.driver.StartController()
	must(f.t, err)
}

func (f *fixture) eventually(what string, condition func() bool) {
	f.t.Helper()
	err := wait.PollUntilContextTimeout(context.Background(), 50*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) { return condition(), nil })
	if err != nil {
		f.t.Fatalf("waiting until %s: %v; the controller's last error: %v", what, err, f.controller.LastError())
	}
}

func (f *fixture) create(name, spec string) error {
	var fence unstructured.Unstructured
	must(f.t, fence.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion":"csiaddons.openshift.io/v1alpha1","kind":"NetworkFence","metadata":{"name":%q},"spec":%s}`, name, spec)))
	_, err := f.fences.Create(f.t.Context(), &fence, metav1.CreateOptions{})
	return err
}

func (f *fixture) patch(name, spec string) error {
	_, err := f.fences.Patch(f.t.Context(), name, types.MergePatchType, []byte(`{"spec":`+spec+`}`), metav1.PatchOptions{})
	return err
}

func (f *fixture) get(name string) *unstructured.Unstructured {
	f.t.Helper()
	fence, err := f.fences.Get(f.t.Context(), name, metav1.GetOptions{})
	must(f.t, err)
	return fence
}

// waitStatus waits for a result whose message begins with prefix.
func (f *fixture) waitStatus(name, result, prefix string) {
	f.t.Helper()
	f.eventually(name+" is "+result+": "+prefix, func() bool {
		status, _, _ := unstructured.NestedStringMap(f.get(name).Object, "status")
		return status["result"] == result && strings.HasPrefix(status["message"], prefix)
	})
}

func (f *fixture) waitError(text string) {
	f.t.Helper()
	f.eventually("the controller fails with "+text, func() bool { return strings.Contains(fmt.Sprint(f.controller.LastError()), text) })
}

func (f *fixture) fence(name, cidr string) {
	f.t.Helper()
	must(f.t, f.create(name, `{"networkFenceClassName":"rbd","cidrs":["`+cidr+`"]}`))
	f.waitStatus(name, "Succeeded", fenced)
}

func (f *fixture) unfence(name string) {
	f.t.Helper()
	must(f.t, f.patch(name, `{"fenceState":"Unfenced"}`))
	f.waitStatus(name, "Succeeded", unfenced)
}

func (f *fixture) remaining() time.Duration {
	f.t.Helper()
	remaining, err := f.blocklist.BlocklistedFor(f.t.Context(), address)
	must(f.t, err)
	return remaining
}

func (f *fixture) wantRemaining(want time.Duration) {
	f.t.Helper()
	if got := f.remaining(); got != want {
		f.t.Errorf("%s is blocklisted for %s, want %s", address, got, want)
	}
}

func (f *fixture) node(name string) (*unstructured.Unstructured, error) {
	return f.driver.Client.Resource(csiaddons.CSIAddonsNodes).Namespace("ceph").Get(f.t.Context(), name, metav1.GetOptions{})
}

// wantJSON compares a field of an object with JSON whose keys are sorted.
func wantJSON(t *testing.T, object *unstructured.Unstructured, path, want string) {
	t.Helper()
	value, _, err := unstructured.NestedFieldNoCopy(object.Object, strings.Split(path, ".")...)
	must(t, err)
	got, err := json.Marshal(value)
	must(t, err)
	if string(got) != want {
		t.Errorf("%s of %s is %s, want %s", path, object.GetName(), got, want)
	}
}

func TestStandIn(t *testing.T) {
	binaries, err := controlplane.EnsureBinaries(t.Context(), os.Stderr)
	must(t, err)
	cluster, err := controlplane.Start(t.Context(), controlplane.Options{Binaries: binaries, APIServerOnly: true})
	must(t, err)
	t.Cleanup(cluster.Stop)
	client, err := dynamic.NewForConfig(cluster.RESTConfig())
	must(t, err)
	must(t, csiaddons.InstallCRDs(t.Context(), client))

	for name, test := range map[string]func(*testing.T, *fixture){
		"fence and unfence":                   testFenceAndUnfence,
		"deletion does not unfence":           testDeletion,
		"validation":                          testValidation,
		"failures are reported and retried":   testFailures,
		"no leader leaves the old status":     testNoLeader,
		"a missing class leaves no status":    testMissingClass,
		"a restart repeats each operation":    testRestart,
		"CSIAddonsNodes":                      testNodes,
		"auto-unfencing goes by the duration": testAutoUnfence,
	} {
		t.Run(name, func(t *testing.T) {
			test(t, newFixture(t, client, &memoryBlocklist{entries: map[string]time.Duration{}}))
		})
	}
	t.Run("with Ceph", func(t *testing.T) { testWithCeph(t, client) })
}

func testFenceAndUnfence(t *testing.T, f *fixture) {
	f.fence("a", address)
	f.wantRemaining(csiaddons.FenceDuration)
	fence := f.get("a")
	wantJSON(t, fence, "metadata.finalizers", `["csiaddons.openshift.io/network-fence"]`)
	wantJSON(t, fence, "metadata.generation", `2`)
	wantJSON(t, fence, "spec", `{"cidrs":["203.0.113.7/32"],"driver":"","fenceState":"Fenced","networkFenceClassName":"rbd","secret":{}}`)
	wantJSON(t, fence, "status", `{"message":"fencing operation successful","result":"Succeeded"}`)
	f.unfence("a")
	f.wantRemaining(0)
}

func testDeletion(t *testing.T, f *fixture) {
	f.fence("a", address)
	must(t, f.fences.Delete(t.Context(), "a", metav1.DeleteOptions{}))
	f.eventually("the fence is deleted", func() bool {
		_, err := f.fences.Get(t.Context(), "a", metav1.GetOptions{})
		return apierrors.IsNotFound(err)
	})
	f.wantRemaining(csiaddons.FenceDuration)
}

func testValidation(t *testing.T, f *fixture) {
	for _, spec := range []string{
		`{"networkFenceClassName":"rbd"}`,
		`{"cidrs":[]}`,
		`{"cidrs":[],"driver":"rbd.csi.ceph.com"}`,
		`{"cidrs":[],"networkFenceClassName":"rbd","fenceState":"Off"}`,
	} {
		if err := f.create("invalid", spec); !apierrors.IsInvalid(err) {
			t.Errorf("creating %s returned %v, want Invalid", spec, err)
		}
	}
	f.fence("a", address)
	for _, spec := range []string{`{"networkFenceClassName":"other"}`, `{"driver":"other"}`, `{"secret":{"name":"other"}}`} {
		if err := f.patch("a", spec); !apierrors.IsInvalid(err) {
			t.Errorf("patching %s returned %v, want Invalid", spec, err)
		}
	}
}

func testFailures(t *testing.T, f *fixture) {
	must(t, f.driver.CreateClass(t.Context(), "elsewhere", "unknown"))
	const cidrs = `"cidrs":["203.0.113.8/32"]`
	for i, c := range []struct{ spec, message string }{
		{`{"networkFenceClassName":"",` + cidrs + `}`, "Failed to validate Networkfence parameters"},
		{`{"networkFenceClassName":"rbd","cidrs":[]}`, "rpc error: code = InvalidArgument desc = CIDR block cannot be empty"},
		{`{"networkFenceClassName":"elsewhere",` + cidrs + `}`, "rpc error: code = Internal desc = failed to get monitors"},
		{`{"driver":"rbd.csi.ceph.com","secret":{"namespace":"ceph","name":"none"},` + cidrs + `}`, `rpc error: code = InvalidArgument desc = secrets "none" not found`},
		{`{"driver":"rbd.csi.ceph.com","secret":{"namespace":"ceph","name":"rbd"},` + cidrs + `}`, "rpc error: code = InvalidArgument desc = missing or empty clusterID"},
	} {
		name := fmt.Sprint("fence-", i)
		must(t, f.create(name, c.spec))
		f.waitStatus(name, "Failed", c.message)
	}

	blocklist := f.blocklist.(*memoryBlocklist)
	blocklist.failWith(errors.New("no quorum"))
	must(t, f.create("a", `{"networkFenceClassName":"rbd","cidrs":["`+address+`"]}`))
	f.waitStatus("a", "Failed", "rpc error: code = Internal desc = failed to fence CIDR block")
	blocklist.failWith(nil)
	f.waitStatus("a", "Succeeded", fenced)
	f.wantRemaining(csiaddons.FenceDuration)
}

func testNoLeader(t *testing.T, f *fixture) {
	f.fence("a", address)
	f.controller.SetLeader(false)
	must(t, f.patch("a", `{"fenceState":"Unfenced"}`))
	f.waitError("no leader")
	wantJSON(t, f.get("a"), "status", `{"message":"fencing operation successful","result":"Succeeded"}`)
	f.wantRemaining(csiaddons.FenceDuration)
	f.controller.SetLeader(true)
	f.waitStatus("a", "Succeeded", unfenced)
}

func testMissingClass(t *testing.T, f *fixture) {
	must(t, f.create("a", `{"networkFenceClassName":"late","cidrs":["`+address+`"]}`))
	f.waitError("not found")
	wantJSON(t, f.get("a"), "status", `null`)
	wantJSON(t, f.get("a"), "metadata.finalizers", `null`)
	must(t, f.driver.CreateClass(t.Context(), "late", "main"))
	f.waitStatus("a", "Succeeded", fenced)
}

func testRestart(t *testing.T, f *fixture) {
	f.fence("a", address)
	f.controller.Stop()
	must(t, f.blocklist.RemoveFromBlocklist(t.Context(), address))
	f.start()
	f.eventually("the entry is restored", func() bool { return f.remaining() == csiaddons.FenceDuration })

	// A leftover Unfenced object removes an entry that someone else added later.
	f.unfence("a")
	f.controller.Stop()
	must(t, f.blocklist.AddToBlocklist(t.Context(), address, time.Hour))
	f.start()
	f.eventually("the entry is removed", func() bool { return f.remaining() == 0 })
}

func testNodes(t *testing.T, f *fixture) {
	const name = "n1-ceph-daemonset-rbd.csi.ceph.com-nodeplugin-csi-addons"
	for _, cidr := range []string{"203.0.113.6/32", address} {
		must(t, f.driver.PublishNode(t.Context(), "n1", cidr))
		node, err := f.node(name)
		must(t, err)
		wantJSON(t, node, "spec.driver.nodeID", `"n1"`)
		wantJSON(t, node, "status.state", `"Connected"`)
		wantJSON(t, node, "status.networkFenceClientStatus", `[{"ClientDetails":[{"cidrs":["`+cidr+`"],"id":"fsid"}],"networkFenceClassName":"rbd"}]`)
		if got := node.GetAnnotations()["csiaddons.openshift.io/networkfenceclass-names"]; got != `["rbd"]` {
			t.Errorf("the annotation lists the classes %s, want only rbd", got)
		}
		if owner := metav1.GetControllerOf(node); owner == nil || owner.Kind != "DaemonSet" {
			t.Errorf("the owner is %v, want a DaemonSet", owner)
		}
	}

	must(t, f.driver.PublishProvisioner(t.Context(), "n1"))
	provisioner, err := f.node("n1-ceph-deployment-rbd.csi.ceph.com-ctrlplugin")
	must(t, err)
	wantJSON(t, provisioner, "spec.driver.nodeID", `"n1"`)
	wantJSON(t, provisioner, "status.networkFenceClientStatus", `null`)
	if capabilities, _, _ := unstructured.NestedStringSlice(provisioner.Object, "status", "capabilities"); !slices.Contains(capabilities, "network_fence.NETWORK_FENCE") {
		t.Errorf("the provisioner's capabilities are %v, want NETWORK_FENCE among them", capabilities)
	}

	must(t, f.driver.RemoveNode(t.Context(), "n1"))
	if _, err := f.node(name); !apierrors.IsNotFound(err) {
		t.Errorf("reading the removed node returned %v, want NotFound", err)
	}
}

func testAutoUnfence(t *testing.T, f *fixture) {
	const cooledDown = csiaddons.AutoFenceDuration - csiaddons.CoolDown
	for _, c := range []struct {
		enabled       bool
		before, after time.Duration
		fails         bool
	}{
		{enabled: false, before: cooledDown, after: cooledDown},
		{enabled: true, before: csiaddons.FenceDuration, after: csiaddons.FenceDuration},
		{enabled: true, before: csiaddons.AutoFenceDuration, after: csiaddons.AutoFenceDuration, fails: true},
		{enabled: true, before: cooledDown, after: 0},
	} {
		f.driver.EnableFencing = c.enabled
		must(t, f.blocklist.RemoveFromBlocklist(t.Context(), address))
		must(t, f.blocklist.AddToBlocklist(t.Context(), address, c.before))
		if err := f.driver.PublishNode(t.Context(), "n2", address); (err != nil) != c.fails {
			t.Errorf("%+v: PublishNode returned %v, want failure = %t", c, err, c.fails)
		}
		f.wantRemaining(c.after)
	}
}

// testWithCeph shows that a NetworkFence outlasts ceph-csi's own fencing only if it comes first.
func testWithCeph(t *testing.T, client dynamic.Interface) {
	cluster, err := ceph.Start(t.Context(), ceph.Programs{
		Monitor: peers.Require(t, "ceph-mon"),
		OSD:     peers.Require(t, "ceph-osd"),
		Python:  peers.RequirePython(t, "rbd"),
		IP:      peers.Require(t, "ip"),
	})
	must(t, err)
	t.Cleanup(cluster.Stop)

	for name, fenceFirst := range map[string]bool{"NetworkFence first": true, "ceph-csi first": false} {
		t.Run(name, func(t *testing.T) {
			ctx, f := t.Context(), newFixture(t, client, cluster)
			f.driver.EnableFencing = true
			image, err := cluster.CreateImage(ctx, name)
			must(t, err)
			startWriter := func() (*ceph.Node, *ceph.Writer) {
				node, err := cluster.AddNode(ctx)
				must(t, err)
				writer, err := image.StartWriter(node)
				must(t, err)
				t.Cleanup(writer.Kill)
				must(t, writer.WaitAcknowledged(ctx, 16))
				return node, writer
			}
			node, old := startWriter()
			// The entry that ceph-csi added when it detached a volume, at the end of its cool-down.
			detach := func() {
				must(t, cluster.AddToBlocklist(ctx, node.CIDR(), csiaddons.AutoFenceDuration-csiaddons.CoolDown))
			}
			if !fenceFirst {
				detach()
			}
			f.fence("a", node.CIDR())
			detach()
			startWriter()
			must(t, image.Check(ctx))

			// The sidecar of the old boot reconnects.
			f.controller.Stop() // A pending reconcile would add the entry again.
			defer f.start()
			must(t, f.driver.PublishNode(ctx, "n3", node.CIDR()))
			wantJSON(t, f.get("a"), "status", `{"message":"fencing operation successful","result":"Succeeded"}`)
			if fenceFirst {
				remaining, err := cluster.BlocklistedFor(ctx, node.CIDR())
				must(t, err)
				if remaining <= csiaddons.AutoFenceDuration {
					t.Errorf("the entry lasts %s, want more than AutoFenceDuration", remaining)
				}
				must(t, image.Check(ctx))
				return
			}
			must(t, old.WaitAcknowledged(ctx, 1))
			if err := image.Check(ctx); !errors.Is(err, ceph.ErrOverlap) {
				t.Errorf("Check returned %v, want an overlap", err)
			}
		})
	}
}
