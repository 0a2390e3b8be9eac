package kube

import (
	"context"
	"fmt"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DeleteNode deletes the Node of a retired machine (S15). It fails if the Node has changed.
func (k *Cluster) DeleteNode(ctx context.Context, n *corev1.Node) error {
	err := k.Client.CoreV1().Nodes().Delete(ctx, n.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &n.UID, ResourceVersion: &n.ResourceVersion}})
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case apierrors.IsForbidden(err): // It is not wrapped, because an alert would then quote the response without the advice.
		return fmt.Errorf("delete node %s: permission denied; set the Helm value retire or, without Helm, run `nodefence manifests rbac/retire/retire.yaml | kubectl apply -f -`: %s", n.Name, err.Error())
	case err != nil:
		return fmt.Errorf("delete node %s: %w", n.Name, err)
	}
	k.log.Info("node deleted", zap.String("node", n.Name))
	return nil
}
