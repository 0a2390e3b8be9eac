package storagefence

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
)

// unusedAPI suffices for a cluster without fence classes, whose monitors would be read from it.
type unusedAPI struct{ kube.API }

func (unusedAPI) CoreV1() typedcorev1.CoreV1Interface { return nil }

// A machine that returns under another name keeps its address, which would count as shared with its deleted Node.
func TestDeletedNodeLosesItsAddressImmediately(t *testing.T) {
	lists := map[schema.GroupVersionResource]string{networkFences: "NetworkFenceList", fenceClasses: "NetworkFenceClassList", addonsNodes: "CSIAddonsNodeList"}
	for _, before := range [][]string{{"old"}, {"new", "old"}} {
		in := Inspector{
			Clock:  clock.New(func() time.Time { return time.Unix(0, 0) }),
			Memory: memory.New(func(string) (string, bool) { return "", false }),
			Kube: &kube.Cluster{
				Client: unusedAPI{}, Dynamic: fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists),
				Nodes: cache.NewSharedIndexInformer(nil, &corev1.Node{}, 0, nil),
			},
		}
		for _, names := range [][]string{before, {"new"}} {
			var nodes []any
			for _, name := range names {
				nodes = append(nodes, decode[*corev1.Node](t, `{metadata: {name: `+name+`}, status: {addresses: [{address: 192.0.2.1}]}}`))
			}
			if err := in.Kube.Nodes.GetStore().Replace(nodes, ""); err != nil {
				t.Fatal(err)
			}
			d, err := in.readDirectory(t.Context(), surveyMaxAge)
			if err != nil {
				t.Fatal(err)
			}
			if got := slices.Sorted(slices.Values(d.users[netip.MustParseAddr("192.0.2.1")])); !slices.Equal(got, names) {
				t.Errorf("starting with %q: got the address used by %q, want %q", before, got, names)
			}
		}
	}
}
