package survey

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
)

// readUnwatched reads a path that the group's power watch leaves out. The check enters the gate only now, because it would lose
// its slot while it waits for the watch's readings of the other paths. complete is false if the path has changed meanwhile (S3).
func (s *Survey) readUnwatched(ctx context.Context, n *corev1.Node, p fencing.Policy, path fleet.ManagementPath) (f finding, complete bool) {
	leave := s.gate.Enter(ctx, "")
	defer leave()
	latest, there := s.prober.Kube.Node(n.Name)
	if ctx.Err() != nil || !there || latest.UID != n.UID {
		return finding{}, false
	}
	current, _ := s.prober.Fleet.Assign(latest).Path(path.Provider)
	if current.Path != path.Path || !s.prober.Memory.Mailbox.BeginReading(n.Name, path.Provider) {
		return finding{}, false
	}
	return s.readOne(ctx, n, p, path)
}
