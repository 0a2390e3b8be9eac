package rehearsal

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/tasks/requests"
	"github.com/nodefence/nodefence/fencing"
)

// observe assembles the Observation for a decision.
func (col *collector) observe(ctx context.Context, n *corev1.Node, a fleet.Assignment) error {
	o := fencing.Observation{Now: col.clock.Now(), Node: kube.NodeFacts(n), Lease: col.memory.Renewals.Get(n.Name), Sources: a.Sources(), Cluster: col.memory.Nodes.Cluster(n.Name)}
	col.countInAction(&o.Cluster)
	pauses, err := requests.Pauses(ctx, col.Dynamic)
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("read the pause requests: %w", err)
	}
	o.Node.Paused = requests.PausedBy(n, pauses, a.Policy.Group, o.Now)
	claims, err := col.kube.LiveClaims(ctx, n.Name)
	if err != nil {
		return err
	}
	o.Node.Claims = append(o.Node.Claims, claims...)
	o.Workloads = col.kube.Workloads(ctx, n.Name, fencing.NoExecute)
	if !o.Workloads.Known {
		return fmt.Errorf("cannot list the workloads on node %s", n.Name)
	}
	if err := col.addVolumes(ctx, &o); err != nil {
		return err
	}
	col.addControlPlane(&o)
	col.prober.AddTo(&o)
	for i := range o.Sources {
		o.Sources[i].Earlier, o.Sources[i].Reading = split(col.collected.Paths[i].Readings)
		col.collected.Paths[i].Source = o.Sources[i]
	}
	col.collected.Observation = o
	col.collected.GracePeriod, col.collected.GraceKnown = col.GracePeriod, true
	if col.GracePeriod == 0 {
		col.collected.GracePeriod, col.collected.GraceKnown = col.kube.GracePeriod(ctx, col.Server)
	}
	return nil
}

// countInAction counts the other nodes whose machines are being powered off.
func (col *collector) countInAction(c *fencing.ClusterFacts) {
	for other, kase := range col.open {
		if !kase.InAction() {
			continue
		}
		c.InAction++
		if c.Domain.Name != "" && col.memory.Nodes.Domain(other) == c.Domain.Name {
			c.Domain.InAction++
		}
	}
}

// addControlPlane adds the quorum if the node is part of the control plane.
func (col *collector) addControlPlane(o *fencing.Observation) {
	plane := col.kube.ControlPlane()
	o.Node.ControlPlane = o.Node.ControlPlane || plane.Nodes[o.Node.Name]
	if !o.Node.ControlPlane {
		return
	}
	o.Quorum = plane.Quorum(o.Node.Name, func(other string) bool {
		n, there := col.kube.Node(other)
		return there && kube.IsReady(n) && !kube.NodeFacts(n).Taint.Present && !col.memory.Renewals.Late(other, col.clock.Now())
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

// addVolumes adds the node's attached volumes and the pods that use them.
func (col *collector) addVolumes(ctx context.Context, o *fencing.Observation) error {
	node := o.Node.Name
	pods, err := col.kube.PodsOn(node)
	if err != nil {
		return err
	}
	attachments, err := col.kube.AttachmentsOn(node)
	if err != nil {
		return err
	}
	bound := map[string]string{}
	names := make([]string, 0, len(attachments))
	for _, va := range attachments {
		name := kube.VolumeName(va)
		if slices.Contains(o.Workloads.Leftovers, fencing.VolumeRef(name)) {
			continue
		}
		names = append(names, name)
		bound[name], err = col.kube.PVCOf(ctx, name)
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
			return err
		}
	}
	slices.Sort(names)
	o.Workloads.VolumesKnown = true
	o.Workloads.Volumes = kube.VolumesOf(names, bound, pods, kube.EvictionTaint(fencing.ReadyUnknown))
	return nil
}
