package controller

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/controller/tasks/degraded"
	"github.com/nodefence/nodefence/fencing"
)

// healthFacts returns the problems of a node that its heartbeats do not show, and what limits powerOff.whenSilent and
// powerOff.whenBroken (S5).
func (c *Controller) healthFacts(n *fencing.NodeFacts, kase *fencing.Case, a *fleet.Assignment) fencing.HealthFacts {
	h := c.kubelets.Facts(n.Name)
	if !a.Managed {
		return h
	}
	broken, probed := n.Ready == fencing.ReadyFalse, kase.ProbesPort(&a.Policy)
	if broken {
		h.Overdue = c.kube.OverduePods(n.Name, c.clock.Now())
	}
	if kase.Open() && kase.Taint.AppliedAt.IsZero() {
		h.AutoPowerOffs = c.kubelets.AutoPowerOffs.Except(kase.Name)
	}
	if n.Ready != fencing.ReadyUnknown {
		h.Stopping = c.kube.StoppingPods(n.Name, c.kubelets.UpSince(n.Name, c.clock.Now()))
	}
	c.kubelets.NoteStopping(n.Name, h.Stopping)
	stuck := n.OwnCordon && (len(h.Stopping) > 0 || kase.Live)
	degraded := a.Policy.PowerOffWhenDegraded && (stuck || broken)
	if a.Policy.PowerOffWhenBroken && (broken || probed || degraded) {
		h.LastUnhealthy, h.BrokenPowerOffs = c.lastUnhealthy(n.Name), c.kubelets.BrokenPowerOffs.Except(kase.Name)
	}
	if degraded && !h.LastUnhealthy.Ongoing {
		other := c.kubelets.LastDegraded(n.Name, c.otherDegraded(n.Name), c.clock.Now())
		if other.Ongoing || other.EndedAt.After(h.LastUnhealthy.EndedAt) {
			h.LastUnhealthy = other
		}
	}
	return h
}

// otherDegraded returns the first other node in use that has an overdue pod, or a sign of its own group or of this node's, or "".
// Either suggests a common cause, such as a storage server.
func (c *Controller) otherDegraded(node string) string {
	signsOf := func(name string) []fencing.Sign {
		if n, ok := c.kube.Node(name); ok && c.drainer.Rules != nil {
			return c.drainer.Rules(n).Signs
		}
		return nil
	}
	own, names := signsOf(node), c.kube.Nodes.GetStore().ListKeys()
	slices.Sort(names)
	for _, name := range names {
		n, ok := c.kube.Node(name)
		if !ok || name == node || c.memory.Nodes.OutOfUse(name) {
			continue
		}
		if c.kube.HasOverduePod(name, c.clock.Now()) || degraded.HasSign(n, own) || degraded.HasSign(n, signsOf(name)) {
			return name
		}
	}
	return ""
}

// lastUnhealthy returns the other node that was unhealthy last. It ignores nodes that are known to be out of use.
func (c *Controller) lastUnhealthy(node string) fencing.UnhealthyNode {
	// The cache shows a recovery before the counts, which record its time, do.
	unhealthy := func(n *corev1.Node) bool { return !c.healthy(n) || c.memory.Nodes.NeighbourState(n.Name).Down }
	for _, o := range c.kube.Nodes.GetStore().List() {
		if n, ok := o.(*corev1.Node); ok && n.Name != node && unhealthy(n) && !c.memory.Nodes.OutOfUse(n.Name) {
			return fencing.UnhealthyNode{Node: n.Name, Ongoing: true}
		}
	}
	return c.memory.Nodes.LastUnhealthy(node, c.clock.Now())
}

// countPowerOffs records a case's power-offs against the limits of the shortcuts.
func (c *Controller) countPowerOffs(kase *fencing.Case, now time.Time) {
	c.kubelets.AutoPowerOffs.Add(kase.Name, kase.AutoPowerOffAt, now)
	c.kubelets.BrokenPowerOffs.Add(kase.Name, kase.BrokenPowerOffAt, now)
}

// recallPowerOffs is countPowerOffs for a case that does not decode.
func (c *Controller) recallPowerOffs(u kube.Unreadable) {
	for field, counted := range map[string]*memory.PowerOffs{"silentPowerOffAt": &c.kubelets.AutoPowerOffs, "brokenPowerOffAt": &c.kubelets.BrokenPowerOffs} {
		text, _ := u.Text("status", field)
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			counted.Add(u.GetName(), at.UTC(), c.clock.Now())
		}
	}
}
