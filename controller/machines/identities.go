package machines

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
)

// Learned is a read-only copy of the recorded machine identities.
type Learned struct{ known *memory.Machines }

// ReadLearned reads the FencingMachines. The result is usable even with an error.
func ReadLearned(ctx context.Context, d dynamic.Interface) (Learned, error) {
	l := Learned{memory.NewMachines()}
	all, err := kube.NewMachineClient(d).List(ctx)
	for _, fm := range all {
		l.known.Add(fm)
	}
	return l, err
}

// Of returns the identity recorded for a path, by the controller's rules.
func (l Learned) Of(n *corev1.Node, path fleet.ManagementPath) fencing.Identity {
	return l.known.Learned(n.Name, string(n.UID), l.known.StoredAs(n.Name, path.Source))
}

// With returns the path with everything recorded about its machine.
func (l Learned) With(n *corev1.Node, path fleet.ManagementPath) fleet.ManagementPath {
	path.Expected.Learned = l.Of(n, path)
	path.Strangers, path.RanOn = l.known.AtAddress(n.Name, string(n.UID), l.known.StoredAs(n.Name, path.Source), path.Address)
	l.known.PathState(n.Name, string(n.UID), path.Source).Describe(&path.Source)
	return path
}
