package cli

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/providers"
)

// OurPods selects the controller's pods.
const OurPods = "app.kubernetes.io/name=nodefence"

// WhyReplicaWaits returns why one of the controller's replicas does not run, or "" if that is unknown. Only a user who may list
// pods learns more than the Deployment says.
func (c *Cluster) WhyReplicaWaits(ctx context.Context, installed Installation) string {
	if !installed.Deployed {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	why := installed.ReplicaFailure
	pods, err := c.API.CoreV1().Pods(installed.Namespace).List(ctx, metav1.ListOptions{LabelSelector: OurPods})
	if err == nil {
		why = cmp.Or(why, whyPodsWait(pods.Items))
	}
	return providers.Sanitize(why)
}

// whyPodsWait prefers an obstacle to a pod that is merely starting.
func whyPodsWait(pods []corev1.Pod) (starting string) {
	for i := range pods {
		switch reason, message := waitingReason(&pods[i]); {
		case reason == "":
		case message != "":
			return "pod " + pods[i].Name + ": " + reason + ": " + message
		case starting == "" || reason != "ContainerCreating":
			starting = "pod " + pods[i].Name + ": " + reason
		}
	}
	return starting
}

func waitingReason(p *corev1.Pod) (reason, message string) {
	if p.DeletionTimestamp != nil {
		return "", ""
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Reason, c.Message
		}
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil {
			return w.Reason, w.Message
		}
	}
	return "", ""
}
