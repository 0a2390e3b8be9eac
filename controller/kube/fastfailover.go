package kube

import (
	"context"
	"errors"
	"fmt"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// With taint.fast, nodefence takes these two steps instead of waiting for Kubernetes.

// NotReadyReason is the reason of a Ready condition that nodefence has set.
const NotReadyReason = "MachineOff"

// SetReadyUnknown sets Ready to Unknown, as the node lifecycle controller would. It fails if the Node
// has changed. A running kubelet reverts it.
func (k *Cluster) SetReadyUnknown(ctx context.Context, n *corev1.Node) error {
	for i := range n.Status.Conditions {
		ready := n.Status.Conditions[i]
		if ready.Type != corev1.NodeReady {
			continue
		}
		path := fmt.Sprintf("/status/conditions/%d", i)
		ready.Status, ready.LastTransitionTime = corev1.ConditionUnknown, metav1.NewTime(k.clock.Now())
		ready.Reason = NotReadyReason
		ready.Message = "nodefence has proved out of band that the machine is off."
		ops := append(preconditions(n), PatchOp{"test", path + "/type", corev1.NodeReady}, PatchOp{"replace", path, ready})
		if err := k.PatchNode(ctx, n.Name, ops, "status"); err != nil {
			return withRBACHint(fmt.Errorf("mark the node NotReady: %w", err))
		}
		k.log.Info("node marked NotReady", zap.String("node", n.Name))
	}
	return nil
}

// ForceDelete deletes the node's terminating pods without a grace period. It leaves a pod to Kubernetes if a queued eviction could
// delete its replacement.
func (k *Cluster) ForceDelete(ctx context.Context, n *corev1.Node) error {
	pods, err := k.PodsOn(n.Name)
	if err != nil {
		return err
	}
	effect := taintFacts(n).Effect
	var errs []error
	for _, pod := range pods {
		if !forceDeletable(pod, effect) {
			continue
		}
		if err := k.ForceDeletePod(ctx, pod); err != nil {
			errs = append(errs, err)
			if ctx.Err() != nil || apierrors.IsForbidden(err) {
				break // The remaining calls would fail too.
			}
		}
	}
	return errors.Join(errs...)
}

// ForceDeletePod deletes a pod by its UID, without a grace period. It is no error if the pod is gone, or waits only for finalizers.
func (k *Cluster) ForceDeletePod(ctx context.Context, pod *corev1.Pod) error {
	if pod.DeletionTimestamp != nil && !lingers(pod) && len(pod.Finalizers) > 0 {
		return nil
	}
	err := k.Client.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, metav1.DeleteOptions{
		GracePeriodSeconds: new(int64), Preconditions: &metav1.Preconditions{UID: &pod.UID},
	})
	switch {
	case err == nil:
		k.log.Info("pod deleted without a grace period", zap.String("node", pod.Spec.NodeName), zap.String("pod", pod.Namespace+"/"+pod.Name))
	case !apierrors.IsNotFound(err) && !apierrors.IsConflict(err):
		return withRBACHint(fmt.Errorf("delete pod %s/%s of node %s: %w", pod.Namespace, pod.Name, pod.Spec.NodeName, err))
	}
	return nil
}

// withRBACHint adds the remedy to a Forbidden error.
func withRBACHint(err error) error {
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("permission denied; set the Helm value fast or, without Helm, run `nodefence manifests rbac/limits.yaml rbac/fast/fast.yaml | kubectl apply -f -`: %w", err)
	}
	return err
}
