package kube

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

const maxReasonBytes = 500

// WaitsFor returns why a pod is not running, from its conditions or container states. It returns ""
// if the pod is Ready or gone. left is the node that its volumes must detach from.
func (k *Cluster) WaitsFor(ctx context.Context, namespace, name, left string) (string, error) {
	list, err := k.Client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + name, ResourceVersion: "0"})
	if err != nil {
		return "", fmt.Errorf("read what pod %s/%s waits for: %w", namespace, name, err)
	}
	if len(list.Items) != 1 || podReady(&list.Items[0]) {
		return "", nil
	}
	pod := &list.Items[0]
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return oneLine("a node to be scheduled on: " + c.Message), nil
		}
	}
	if attached, err := k.AttachmentsOn(left); err == nil && len(attached) > 0 && len(pvcNames(pod)) > 0 && len(pod.Status.ContainerStatuses) > 0 && pod.Status.Phase != corev1.PodRunning {
		return "its volumes to detach from " + left, nil
	}
	for _, s := range pod.Status.ContainerStatuses {
		if w := s.State.Waiting; w != nil && w.Reason != "" {
			return oneLine("its container " + s.Name + ": " + w.Reason), nil
		}
	}
	return "its containers to become ready", nil
}

func oneLine(s string) string {
	return fencing.Truncate(strings.Join(strings.Fields(s), " "), maxReasonBytes)
}
