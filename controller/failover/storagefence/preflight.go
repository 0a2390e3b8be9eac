package storagefence

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/dynamic"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// Preflight returns why the addresses of a node could not be fenced, by node name. It needs no running controller, because
// it treats the current reports of csi-addons as learned. classes has the NetworkFenceClasses of each node.
func Preflight(ctx context.Context, api typedcorev1.PodsGetter, dyn dynamic.Interface, nodes []corev1.Node, classes map[string][]string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	d, err := loadDirectory(ctx, api, dyn)
	if err != nil {
		return nil, err
	}
	machines, err := list[v1alpha1.FencingMachine](ctx, dyn, v1alpha1.FencingMachines)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, err
	}
	known := map[string]v1alpha1.FencingMachineStatus{}
	for i := range machines {
		known[machines[i].Name] = machines[i].Status
	}
	for i := range nodes {
		d.addNode(&nodes[i], ofCurrentBoot(&nodes[i], known[nodes[i].Name]))
	}
	problems := map[string]string{}
	for i := range nodes {
		n := &nodes[i]
		if why := d.whyDisconnected(classes[n.Name]); why != "" {
			problems[n.Name] = why
			continue
		}
		clients := d.withReported(n.Name, classes[n.Name], ofCurrentBoot(n, known[n.Name]).Clients)
		for _, class := range classes[n.Name] {
			if _, why := d.target(n, class, clients); why != "" {
				problems[n.Name] = why
				break
			}
		}
	}
	return problems, nil
}
