package controller

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// healthFacts returns the problems of a node that its heartbeats do not show.
func (c *Controller) healthFacts(n *fencing.NodeFacts, kase *fencing.Case, a *fleet.Assignment) fencing.HealthFacts {
	h := c.kubelets.Facts(n.Name)
	if !a.Managed || n.Ready != fencing.ReadyFalse {
		return h
	}
	h.Overdue = c.kube.OverduePods(n.Name, c.clock.Now())
	if a.Policy.PowerOffWhenBroken {
		h.OtherUnhealthy = c.otherUnhealthy(n.Name)
		h.OtherPowerOffAt = c.kubelets.PowerOffs.LatestExcept(kase.Name)
	}
	return h
}

// otherUnhealthy names any other node that is not healthy, or returns "". It ignores nodes that are known to be out of use (S5).
func (c *Controller) otherUnhealthy(node string) string {
	for _, o := range c.kube.Nodes.GetStore().List() {
		if n, ok := o.(*corev1.Node); ok && n.Name != node && !c.healthy(n) && !c.memory.Nodes.OutOfUse(n.Name) {
			return n.Name
		}
	}
	return ""
}

// recallBrokenPowerOff remembers the power-off of a broken node from a case that does not decode.
func (c *Controller) recallBrokenPowerOff(u kube.Unreadable) {
	text, _ := u.Text("status", "brokenPowerOffAt")
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		c.kubelets.PowerOffs.Add(u.GetName(), at.UTC(), c.clock.Now())
	}
}
