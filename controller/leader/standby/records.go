package standby

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/controller/memory"
)

// readablePaths returns the management paths that a standby can read. It omits the watchdog, which is read through the API server.
func readablePaths(a fleet.Assignment) []fleet.ManagementPath {
	return slices.DeleteFunc(slices.Clone(a.Paths), func(path fleet.ManagementPath) bool { return !path.Usable() || path.Watchdog })
}

// records is what leaders have stored about one machine. It is separate from the replica's own memory, which must stay empty until
// the replica becomes the leader.
type records struct{ *memory.Memory }

// loadRecords reads the node's FencingMachine, if it has one.
func loadRecords(ctx context.Context, p *machines.Prober, node string) (records, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline)
	defer cancel()
	known := records{memory.New(p.Kube.UID)}
	switch fm, err := kube.NewMachineClient(p.MachineClient).Get(ctx, node); {
	case err == nil:
		known.Machines.Add(fm)
	case !apierrors.IsNotFound(err):
		return records{}, err
	}
	return known, nil
}

// complete returns the path with the stored identifiers, which a driver may need to find the machine.
func (r records) complete(n *corev1.Node, path fleet.ManagementPath) fleet.ManagementPath {
	return machines.WithIdentity(r.Machines, n, path)
}
