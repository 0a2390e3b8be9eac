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

// well tells whether a node is Ready, heard of, and not being fenced.
func (c *Controller) healthy(n *corev1.Node) bool {
	f := kube.NodeFacts(n)
	return f.Ready == fencing.ReadyTrue && !f.Taint.Present && !c.memory.Renewals.Late(n.Name, c.clock.Now())
}

// seeControlPlane adds to an observation what the caches know of the control plane.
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

// askControlPlane does the same for the last look before a power-off: whether the other
// nodes are well is read from the API server itself.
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

// countInAction adds the other nodes in action to what they are part of: the cluster,
// the node's failure domain (S6), and the control plane, where one is enough (S7).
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
