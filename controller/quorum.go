package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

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
	return f.Ready == fencing.ReadyTrue && !f.Taint.Present && !late && !c.memory.Nodes.NeighbourState(n.Name).Off
}

// addCachedQuorum adds the cached state of the control plane to o.
func (c *Controller) addCachedQuorum(o *fencing.Observation) {
	p := c.kube.ControlPlane()
	o.Node.ControlPlane = o.Node.ControlPlane || p.Nodes[o.Node.Name]
	if !o.Node.ControlPlane {
		return
	}
	o.Quorum = c.quorum(p, o.Node.Name, c.kube.Node)
}

// quorum returns the state of the control plane without node. lookUp returns another member's Node.
func (c *Controller) quorum(p kube.ControlPlane, node string, lookUp func(string) (*corev1.Node, bool)) fencing.QuorumFacts {
	q := p.Quorum(node, func(member string) bool {
		n, ok := lookUp(member)
		return ok && c.healthy(n)
	})
	if q.Busy != "" {
		return q
	}
	steady := p.Quorum(node, func(member string) bool {
		n, ok := lookUp(member)
		return ok && !c.workAnnounced(n)
	})
	q.Announced, q.AnnouncedOn = q.HealthyMembers-steady.HealthyMembers, steady.Busy
	return q
}

// standingCordon is the age from which the cordon of a healthy node announces no reboot. Some sites keep a member cordoned for good.
const standingCordon = time.Hour

// workAnnounced reports whether a healthy node may go down soon (S7).
func (c *Controller) workAnnounced(n *corev1.Node) bool {
	f, policy, now := kube.NodeFacts(n), c.fleet.Assign(n).Policy, c.clock.Now()
	c.requests.SetPause(&f, n, c.requests.Pause(n.Name, policy.Group))
	at := kube.CordonedAt(n)
	cordoned := f.Cordoned && (at.IsZero() || now.Sub(c.clock.FromWallTime(at)) < standingCordon)
	claimed := slices.ContainsFunc(append(f.Claims, c.kube.Claims(n.Name, now)...), func(claim fencing.Claim) bool {
		drains := fencing.NodeFacts{Claims: []fencing.Claim{claim}}.Draining()
		return drains || !slices.Contains(policy.IgnoreClaims, claim.By)
	})
	return cordoned || claimed || f.Paused != "" || f.ShuttingDown
}

// addLiveQuorum is addCachedQuorum for the final safety check before a power-off. It reads the
// other Nodes from the API server.
func (c *Controller) addLiveQuorum(ctx context.Context, o *fencing.Observation) error {
	p := c.kube.ControlPlane()
	o.Node.ControlPlane = o.Node.ControlPlane || p.Nodes[o.Node.Name]
	if !o.Node.ControlPlane {
		return nil
	}
	members := map[string]*corev1.Node{}
	for _, name := range slices.Sorted(maps.Keys(p.Nodes)) {
		if name == o.Node.Name {
			continue
		}
		n, err := c.kube.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("read node %s of the control plane: %w", name, err)
		}
		if err == nil {
			members[name] = n
		}
	}
	o.Quorum = c.quorum(p, o.Node.Name, func(name string) (*corev1.Node, bool) { return members[name], members[name] != nil })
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
