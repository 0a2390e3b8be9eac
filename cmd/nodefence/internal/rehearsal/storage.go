package rehearsal

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/nodefence/nodefence/controller/failover/storagefence"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
)

// inspectStorage makes the periodic check's inspection of storage fencing, if the group uses it.
func (col *collector) inspectStorage(ctx context.Context, n *corev1.Node, p fencing.Policy) {
	in := storagefence.Inspector{Clock: col.clock, Kube: col.kube, Memory: col.memory}
	col.collected.storage, _ = in.Survey(ctx, n, p)
}

// StorageProblems returns why nodefence would refuse to fence a node's client addresses, by node name. It omits the nodes
// that have no problem, and those whose group does not fence storage.
func StorageProblems(ctx context.Context, api typedcorev1.PodsGetter, dyn dynamic.Interface, f fleet.Fleet, nodes []corev1.Node) (map[string]string, error) {
	classes := map[string][]string{}
	for i := range nodes {
		classes[nodes[i].Name] = f.Assign(&nodes[i]).Policy.StorageFence
	}
	return storagefence.Preflight(ctx, api, dyn, nodes, classes)
}
