package machines

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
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

// With returns the path with everything recorded about its machine.
func (l Learned) With(n *corev1.Node, path fleet.ManagementPath) fleet.ManagementPath {
	path = WithIdentity(l.known, n, path)
	l.known.PathState(n.Name, string(n.UID), path.Source).Describe(&path.Source)
	return path
}

// WithIdentity returns the path with the recorded facts by which a driver finds the node's machine (S3).
func WithIdentity(known *memory.Machines, n *corev1.Node, path fleet.ManagementPath) fleet.ManagementPath {
	uid, provider := string(n.UID), known.StoredAs(n.Name, path.Source)
	path.Expected.Learned = known.Learned(n.Name, uid, provider)
	path.LearnedAt = known.LearnedAt(n.Name, uid, provider)
	path.Strangers, path.RanOn = known.AtAddress(n.Name, uid, provider, path.Address)
	return path
}
