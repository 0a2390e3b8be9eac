package kube

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

const (
	// CordonAnnotation marks nodefence's cordon (S10). Its value is the time of the cordon (RFC
	// 3339), or "overruled" after someone else has uncordoned the node.
	CordonAnnotation = "nodefence.io/cordoned"
	overruled        = "overruled"
)

// CordonOf returns who cordoned the Node, and when if it was nodefence. Only managed fields, which
// the cache drops, show that someone has replaced nodefence's cordon with their own.
func CordonOf(n *corev1.Node) (fencing.Cordon, time.Time) {
	mark, marked := n.Annotations[CordonAnnotation]
	switch {
	case !marked && n.Spec.Unschedulable:
		return fencing.OthersCordon, time.Time{}
	case !marked:
		return fencing.NoCordon, time.Time{}
	}
	since, err := time.Parse(time.RFC3339, mark)
	switch {
	case err != nil:
		return fencing.OverruledCordon, time.Time{}
	case !n.Spec.Unschedulable || slices.ContainsFunc(n.ManagedFields, cordonsToo):
		return fencing.LiftedCordon, time.Time{}
	}
	return fencing.OurCordon, since
}

func cordonsToo(e metav1.ManagedFieldsEntry) bool {
	return e.Manager != "nodefence" && e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:unschedulable"`))
}

// cordonedByOthers ignores nodefence's own cordon, which must not prevent fencing if a degraded
// node becomes unresponsive.
func cordonedByOthers(n *corev1.Node) bool {
	cordon, _ := CordonOf(n)
	return n.Spec.Unschedulable && cordon != fencing.OurCordon
}

// CordonedAt returns when the node lifecycle controller saw the node cordoned, by its clock, or zero if its taint does not say.
func CordonedAt(n *corev1.Node) time.Time {
	for _, t := range n.Spec.Taints {
		if t.Key == corev1.TaintNodeUnschedulable && t.TimeAdded != nil {
			return t.TimeAdded.UTC()
		}
	}
	return time.Time{}
}

// CordonPatch returns a patch that sets, yields or removes nodefence's cordon. The patch fails if
// the Node has changed.
func CordonPatch(n *corev1.Node, do fencing.DrainAction, now time.Time) []PatchOp {
	ops := preconditions(n)
	mark := annotationPath(CordonAnnotation)
	switch do {
	case fencing.SetCordon:
		if n.Annotations == nil {
			ops = append(ops, PatchOp{"add", "/metadata/annotations", map[string]string{}})
		}
		ops = append(ops, PatchOp{"add", mark, now.UTC().Format(time.RFC3339)}, PatchOp{"add", "/spec/unschedulable", true})
	case fencing.YieldCordon:
		ops = append(ops, PatchOp{"replace", mark, overruled})
	case fencing.EndCordon:
		ops = append(ops, PatchOp{Op: "remove", Path: mark})
		if cordon, _ := CordonOf(n); cordon == fencing.OurCordon {
			ops = append(ops, PatchOp{Op: "remove", Path: "/spec/unschedulable"})
		}
	}
	return ops
}

// MovablePods lists the node's pods that could run elsewhere. It calls the API server, because the
// cache keeps no owners.
func (k *Cluster) MovablePods(ctx context.Context, node string) ([]corev1.Pod, error) {
	pods, err := k.listPods(ctx, node, "0")
	return slices.DeleteFunc(withoutAbandoned(pods, k.clock.Now()), func(p corev1.Pod) bool { return idle(&p) }), err
}

// Evict is like TryEvict, but a refusal by a PodDisruptionBudget is not an error.
func (k *Cluster) Evict(ctx context.Context, p *corev1.Pod) error {
	if err := k.TryEvict(ctx, p); !apierrors.IsTooManyRequests(err) {
		return err
	}
	return nil
}

// TryEvict requests the eviction of this exact pod, with its own grace period. A pod that is gone is not an error.
func (k *Cluster) TryEvict(ctx context.Context, p *corev1.Pod) error {
	err := k.Client.CoreV1().Pods(p.Namespace).EvictV1(ctx, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name},
		DeleteOptions: metav1.NewPreconditionDeleteOptions(string(p.UID)),
	})
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	return fmt.Errorf("evict pod %s/%s: %w", p.Namespace, p.Name, err)
}
