package rehearsal

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/requests"
	"github.com/nodefence/nodefence/fencing"
)

// observe puts together what a decision would be made from.
func (l *look) observe(ctx context.Context, n *corev1.Node, a fleet.Assignment) error {
	o := fencing.Observation{Now: l.clock.Now(), Node: kube.NodeFacts(n), Lease: l.memory.Renewals.Get(n.Name), Sources: a.Sources(), Cluster: l.memory.Nodes.Cluster(n.Name)}
	l.countInAction(&o.Cluster)
	pauses, err := requests.Pauses(ctx, l.Dynamic)
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("read the pause requests: %w", err)
	}
	o.Node.Paused = requests.PausedBy(n, pauses, a.Policy.Group, o.Now)
	claims, err := l.kube.LiveClaims(ctx, n.Name)
	if err != nil {
		return err
	}
	o.Node.Claims = append(o.Node.Claims, claims...)
	o.Workloads = l.kube.Workloads(ctx, n.Name, fencing.NoExecute)
	if !o.Workloads.Known {
		return fmt.Errorf("cannot list the workloads on node %s", n.Name)
	}
	if err := l.addVolumes(ctx, &o); err != nil {
		return err
	}
	l.addControlPlane(&o)
	l.asker.Neighbours.Show(&o)
	for i := range o.Sources {
		o.Sources[i].Earlier, o.Sources[i].Reading = split(l.seen.Ways[i].Readings)
		l.seen.Ways[i].Source = o.Sources[i]
	}
	l.seen.Observation = o
	l.seen.GracePeriod, l.seen.GraceKnown = l.GracePeriod, true
	if l.GracePeriod == 0 {
		l.seen.GracePeriod, l.seen.GraceKnown = l.kube.GracePeriod(ctx, l.Server)
	}
	return nil
}

// countInAction counts the other nodes whose machines are being powered off.
func (l *look) countInAction(c *fencing.ClusterFacts) {
	for other, kase := range l.open {
		if !kase.InAction() {
			continue
		}
		c.InAction++
		if c.Domain.Name != "" && l.memory.Nodes.Domain(other) == c.Domain.Name {
			c.Domain.InAction++
		}
	}
}

// addControlPlane adds how the rest of the control plane is, for a node that is part of it.
func (l *look) addControlPlane(o *fencing.Observation) {
	plane := l.kube.ControlPlane()
	o.Node.ControlPlane = o.Node.ControlPlane || plane.Nodes[o.Node.Name]
	if !o.Node.ControlPlane {
		return
	}
	o.Quorum = plane.Quorum(o.Node.Name, func(other string) bool {
		n, there := l.kube.Node(other)
		return there && kube.IsReady(n) && !kube.NodeFacts(n).Taint.Present && !l.memory.Renewals.Late(other, l.clock.Now())
	})
}

func split(readings []fencing.Reading) (earlier []*fencing.Reading, newest *fencing.Reading) {
	for i := range readings {
		if newest != nil {
			earlier = append(earlier, newest)
		}
		newest = &readings[i]
	}
	return earlier, newest
}

// addVolumes adds what is attached to the node, and who needs it there.
func (l *look) addVolumes(ctx context.Context, o *fencing.Observation) error {
	node := o.Node.Name
	pods, err := l.kube.PodsOn(node)
	if err != nil {
		return err
	}
	attachments, err := l.kube.AttachmentsOn(node)
	if err != nil {
		return err
	}
	bound := map[string]string{}
	names := make([]string, 0, len(attachments))
	for _, va := range attachments {
		name := kube.VolumeName(va)
		names = append(names, name)
		bound[name], err = l.kube.ClaimOf(ctx, name)
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
			return err
		}
	}
	slices.Sort(names)
	o.Workloads.VolumesKnown = true
	o.Workloads.Volumes = kube.VolumesOf(names, bound, pods, kube.SilenceTaint(fencing.ReadyUnknown))
	return nil
}
