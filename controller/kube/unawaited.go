package kube

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// pvcReader returns a PersistentVolume's claim as namespace/name, or "" if it has none.
type pvcReader func(pv string) (string, error)

// splitAwaited divides a node's attachments into those that a workload may be waiting for, and the leftovers (S10). heartbeat is
// the node's last one, and ofDaemons lists the claims that a completed drain has left to DaemonSets.
//
// The first read that finds an awaited volume is the last, because that volume alone keeps the node from being empty.
func splitAwaited(attachments []*storagev1.VolumeAttachment, heartbeat time.Time, ofDaemons []string, claimOf pvcReader) (awaited, leftovers []*storagev1.VolumeAttachment) {
	byVolume := func(a, b *storagev1.VolumeAttachment) int { return strings.Compare(VolumeName(a), VolumeName(b)) }
	reading := true
	for _, va := range slices.SortedFunc(slices.Values(attachments), byVolume) {
		pv := va.Spec.Source.PersistentVolumeName
		failed := va.Status.AttachError != nil || va.Status.DetachError != nil
		claimDecides := pv != nil && (failed || len(ofDaemons) > 0)
		leftover := abandonedAt(va.DeletionTimestamp, heartbeat)
		if !leftover && claimDecides && reading {
			claim, err := claimOf(*pv)
			unclaimed := apierrors.IsNotFound(err) || err == nil && claim == ""
			leftover = failed && unclaimed || slices.Contains(ofDaemons, claim)
			reading = leftover
		}
		if leftover {
			leftovers = append(leftovers, va)
		} else {
			awaited = append(awaited, va)
		}
	}
	return awaited, leftovers
}

// lastHeartbeat returns the earliest of several estimates of a node's last heartbeat, so that no single clock that is ahead makes a
// detach look old. The result precedes nodefence's taint until the node is Ready again.
func lastHeartbeat(n *corev1.Node, now time.Time) time.Time {
	estimates := []time.Time{now, unknownSince(n)}
	for i := range n.Status.Conditions {
		if c := &n.Status.Conditions[i]; c.Type == corev1.NodeReady {
			estimates = append(estimates, c.LastHeartbeatTime.Time)
		}
	}
	if !IsReady(n) {
		estimates = append(estimates, taintFacts(n).Since)
	}
	return slices.MinFunc(slices.DeleteFunc(estimates, time.Time.IsZero), time.Time.Compare)
}

// AwaitedAttachments returns those cached attachments of a deleted node that a workload may be waiting for. heartbeat is the node's
// last one.
func (k *Cluster) AwaitedAttachments(ctx context.Context, node string, heartbeat time.Time) []*storagev1.VolumeAttachment {
	all, _ := k.AttachmentsOn(node) // It fails only without the index.
	awaited, _ := splitAwaited(all, heartbeat, nil, k.recentVolumeClaims(ctx, len(all)))
	return awaited
}
