package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/fencing"
)

// maxDrainedNodes bounds the cordoned nodes that are inspected. Few are drained at a time, but many
// may stay cordoned.
const maxDrainedNodes = 10

// findDrains adds to each exhausted budget the cordoned nodes that still run its pods. It calls the
// API server, because the cache keeps no pod labels.
func (k *Cluster) findDrains(ctx context.Context, pdbs []PDB) error {
	if !slices.ContainsFunc(pdbs, func(b PDB) bool { return b.Allowed <= 0 }) {
		return nil
	}
	for _, node := range k.recentlyCordoned() {
		list, err := k.listPods(ctx, node, "0")
		if err != nil {
			return fmt.Errorf("check for blocked drains: %w", err)
		}
		for i := range pdbs {
			if pods := pdbs[i].blockedPods(list); pods > 0 {
				pdbs[i].Drains = append(pdbs[i].Drains, fencing.Drain{Node: node, Budget: pdbs[i].Key(), Pods: pods})
			}
		}
	}
	return nil
}

// blockedPods returns how many of the pods the budget protects from eviction.
func (b PDB) blockedPods(pods []corev1.Pod) (kept int) {
	if b.Allowed > 0 {
		return 0
	}
	for i := range pods {
		p := &pods[i]
		if p.DeletionTimestamp == nil && !idle(p) && p.Namespace == b.namespace && b.selector.Matches(labels.Set(p.Labels)) {
			kept++
		}
	}
	return kept
}

// recentlyCordoned returns the cordoned, Ready nodes, newest cordon first. A NotReady node has its
// own case.
func (k *Cluster) recentlyCordoned() []string {
	var nodes []*corev1.Node
	for _, o := range k.Nodes.GetStore().List() {
		if n, ok := o.(*corev1.Node); ok && n.Spec.Unschedulable && ReadyStatus(n) == fencing.ReadyTrue {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b *corev1.Node) int {
		return cmp.Or(cordonedAt(b).Compare(cordonedAt(a).Time), cmp.Compare(a.Name, b.Name))
	})
	names := make([]string, 0, maxDrainedNodes)
	for _, n := range nodes[:min(maxDrainedNodes, len(nodes))] {
		names = append(names, n.Name)
	}
	return names
}

// cordonedAt returns when the node lifecycle controller added the unschedulable taint.
func cordonedAt(n *corev1.Node) metav1.Time {
	for i := range n.Spec.Taints {
		if t := &n.Spec.Taints[i]; t.Key == corev1.TaintNodeUnschedulable && t.TimeAdded != nil {
			return *t.TimeAdded
		}
	}
	return metav1.Time{}
}
