package story

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ManyWorkloads exceeds the 64 that a case lists if the API server rejects a longer list.
const ManyWorkloads = 70

// PlaceMany binds ManyWorkloads pods to a node. They have no owner, so each is a workload.
func (w *World) PlaceMany(ctx context.Context, namespace, prefix string, n *Node) error {
	for i := range ManyWorkloads {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(prefix, i)}, Spec: Load{}.template(prefix).Spec}
		pod.Spec.NodeName = n.Name
		if _, err := w.Cluster.Admin.CoreV1().Pods(namespace).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	return nil
}
