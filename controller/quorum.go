package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// healthy reports whether a node is Ready, has not missed a heartbeat, is not tainted, and its machine does not read Off.
func (c *Controller) healthy(n *corev1.Node) bool {
	f := kube.NodeFacts(n)
	now, lease := c.clock.Now(), c.memory.Renewals.Get(n.Name)
	late := lease.Exists && lease.Late(now, 0) || c.memory.Renewals.Late(n.Name, now)
	return f.Ready == fencing.ReadyTrue && !f.Taint.Present && !late && !c.memory.Nodes.Standing(n.Name).Off
}

// addCachedQuorum adds the cached state of the control plane to o.
func (c *Controller) addCachedQuorum(o *fencing.Observation) {
	p := c.kube.ControlPlane()
	o.Node.ControlPlane = o.Node.ControlPlane || p.Nodes[o.Node.Name]
	if !o.Node.ControlPlane {
		return
	}
	o.Quorum = p.Quorum(o.Node.Name, func(node string) bool {
		n, ok := c.kube.Node(node)
		return ok && c.healthy(n)
	})
}

// addLiveQuorum is addCachedQuorum for the final safety check before a power-off. It reads the
// other Nodes from the API server.
func (c *Controller) addLiveQuorum(ctx context.Context, o *fencing.Observation) error {
	p := c.kube.ControlPlane()
	o.Node.ControlPlane = o.Node.ControlPlane || p.Nodes[o.Node.Name]
	if !o.Node.ControlPlane {
		return nil
	}
	healthy := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(p.Nodes)) {
		if name == o.Node.Name {
			continue
		}
		n, err := c.kube.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("read node %s of the control plane: %w", name, err)
		}
		healthy[name] = err == nil && c.healthy(n)
	}
	o.Quorum = p.Quorum(o.Node.Name, func(node string) bool { return healthy[node] })
	return nil
}

// countInAction counts the other nodes in action against the cluster, the failure domain (S6) and
// the control plane, where one is the limit (S7).
func (c *Controller) countInAction(o *fencing.Observation, others []string) {
	o.Cluster.InAction = len(others)
	domain := &o.Cluster.Domain
	for _, n := range others {
		if domain.Name != "" && c.memory.Nodes.Domain(n) == domain.Name {
			domain.InAction++
		}
	}
	if !o.Node.ControlPlane || o.Quorum.Busy != "" || len(others) == 0 {
		return
	}
	plane := c.kube.ControlPlane()
	if busy := slices.DeleteFunc(others, func(n string) bool { return !plane.Nodes[n] }); len(busy) > 0 {
		o.Quorum.Busy = slices.Min(busy)
	}
}
