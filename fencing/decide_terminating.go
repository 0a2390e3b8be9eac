package fencing

import (
	"cmp"
	"fmt"
)

// The pod garbage collector force-deletes a tainted node's terminating pods by name, so it can hit the replacement of a pod that
// nodefence has just deleted (k8s.io/kubernetes v1.37.2, pkg/controller/podgc). It ignores an untainted node. Stateful pods that are
// already terminating are therefore deleted just before a deferred taint. From then on, workloads rest on the proof even if the taint fails.

// deleteTerminatingPods requests the deletions, unless the case would lose track of the pods' owners.
func (d *decider) deleteTerminatingPods() {
	if !d.o.Workloads.StatefulTerminating || d.c.Disruption.RecordedAt.IsZero() {
		return
	}
	if !d.c.deletesBeforeTaint() {
		d.c.Taint.EarlyDeletionAt = d.o.Now
		d.noteFast("nodefence is force-deleting the stateful pods that are already terminating, just before the taint")
	}
	d.actions = append(d.actions, Action{Kind: ActionForceDelete, Deferred: true})
}

// aliveAfterDeletion describes a sign of life from the boot whose pods were deleted, or returns "" (S11).
func (d *decider) aliveAfterDeletion() string {
	why := cmp.Or(d.bootAlive(), d.agentAlive(), d.neverReset())
	// Without a taint, the case would close before a NotReady kubelet's second heartbeat.
	if boot := d.c.boot(); why == "" && d.recovered() && boot != "" && d.o.Node.BootID == boot {
		why = fmt.Sprintf("the kubelet reports again with its old boot ID (%s), so its machine was never off", boot)
	}
	if why == "" {
		return ""
	}
	return why + "; nodefence had already begun to force-delete its terminating stateful pods"
}
