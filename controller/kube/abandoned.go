package kube

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A failover need not restore what was broken before it (S10). This file applies that rule to pods, and unawaited.go to volumes.

const (
	// abandonedAfter is how long a deletion may be overdue before nothing is taken to wait for it. It is far longer than any
	// failover or clock skew.
	abandonedAfter = 24 * time.Hour
	// abandonedCheckEvery is how soon the end of that period is noticed.
	abandonedCheckEvery = 10 * time.Second
	// replacedIndex indexes the replaced pods, all under its own name.
	replacedIndex = "replaced"
)

// abandonedAt reports whether an object's deletion was abandonedAfter overdue at the given time.
func abandonedAt(deleted *metav1.Time, at time.Time) bool {
	return !deleted.IsZero() && at.Sub(deleted.Time) >= abandonedAfter
}

// replaced reports whether a pod is terminating, and neither its owner nor its replacement waits for that.
func replaced(p *corev1.Pod) bool {
	return p.DeletionTimestamp != nil && ownedBy(p, "ReplicaSet") && !hasSharedVolume(p)
}

// abandoned reports whether a pod was replaced so long ago that it counts as gone.
func abandoned(p *corev1.Pod, now time.Time) bool {
	return abandonedAt(p.DeletionTimestamp, now) && replaced(p)
}

// withoutAbandoned removes the abandoned pods in place.
func withoutAbandoned(pods []corev1.Pod, now time.Time) []corev1.Pod {
	return slices.DeleteFunc(pods, func(p corev1.Pod) bool { return abandoned(&p, now) })
}

func podReplaced(o any) ([]string, error) {
	if p, ok := o.(*cachedPod); ok && p.replaced() {
		return []string{replacedIndex}, nil
	}
	return nil, nil
}

// WatchAbandoned calls changed with the node of each pod that stops counting, until ctx ends. Only the passing of time causes that,
// so OnPod does not report it.
func (k *Cluster) WatchAbandoned(ctx context.Context, changed func(node string)) {
	tick := time.NewTicker(abandonedCheckEvery)
	defer tick.Stop()
	var checked time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := k.clock.Now()
		pods, _ := k.Pods.GetIndexer().ByIndex(replacedIndex, replacedIndex) // It fails only for an unknown index.
		for _, o := range pods {
			if p, ok := o.(*cachedPod); ok && abandonedAt(p.deleted, now) && !abandonedAt(p.deleted, checked) {
				changed(p.node)
			}
		}
		checked = now
	}
}
