package controller

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
)

// successor returns the Node that has sent the latest heartbeat with n's system UUID since n's last one. Machines may share
// a UUID, so it must have been recorded for n's machine alone, or the only other Node that has it must be new.
func (c *Controller) successor(n *corev1.Node) (s fencing.Successor) {
	uuid := n.Status.NodeInfo.SystemUUID
	if !c.memory.Nodes.Elsewhere(n.Name, uuid) {
		return s
	}
	var others []*corev1.Node
	for _, o := range c.kube.Nodes.GetStore().List() {
		if other, ok := o.(*corev1.Node); ok && other.Name != n.Name && fencing.SameUUID(other.Status.NodeInfo.SystemUUID, uuid) {
			others = append(others, other)
		}
	}
	own := c.memory.Renewals.Get(n.Name)
	if !c.hasRecordedUUID(n) && (len(others) != 1 || !others[0].CreationTimestamp.After(own.RenewedAt)) {
		return s
	}
	for _, other := range others {
		l := c.memory.Renewals.Get(other.Name)
		// A new leader has seen no renewal yet, but one machine has written both Leases by its own clock.
		later := l.Sent[0].After(own.SeenAt) || l.RenewedAt.After(own.RenewedAt)
		if later && l.SeenAt.After(s.SeenAt) {
			s = fencing.Successor{Node: other.Name, BootID: other.Status.NodeInfo.BootID, SeenAt: l.SeenAt}
		}
	}
	return s
}

// hasRecordedUUID reports whether n's system UUID, or a reportedUUID that replaces it, is recorded for n's machine alone.
func (c *Controller) hasRecordedUUID(n *corev1.Node) bool {
	paths := c.fleet.Assign(n).Paths
	known, _ := c.memory.Machines.Get(n.Name)
	return slices.ContainsFunc(known.Providers, func(p v1alpha1.MachineProvider) bool {
		recorded := c.memory.Machines.Learned(n.Name, string(n.UID), p.Provider).UUID
		expectsIt := func(path fleet.ManagementPath) bool { return fencing.SameUUID(recorded, path.Expected.UUID) }
		return fencing.SameUUID(recorded, n.Status.NodeInfo.SystemUUID) || slices.ContainsFunc(paths, expectsIt)
	})
}
