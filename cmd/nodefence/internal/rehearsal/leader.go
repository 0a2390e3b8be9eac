package rehearsal

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/leader/election"
	"github.com/nodefence/nodefence/controller/view/impact"
)

// restartedAfter is how long Kubernetes takes to replace a pod on a NotReady node, given the
// default toleration of 5 minutes.
const restartedAfter = impact.DefaultToleration + 30*time.Second

// readLeader determines whether the leader runs on the node and would fail with it.
func (col *collector) readLeader(ctx context.Context, node string) error {
	settings := election.DefaultSettings()
	lease, err := col.Client.CoordinationV1().Leases(col.Namespace).Get(ctx, settings.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil // there is no leader, or it cannot be read
	}
	if err != nil {
		return fmt.Errorf("read the leader election Lease: %w", err)
	}
	pods, err := col.Client.CoreV1().Pods(col.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list the pods in the namespace %s: %w", col.Namespace, err)
	}
	holder := ptr.Deref(lease.Spec.HolderIdentity, "")
	for i := range pods.Items {
		leader := &pods.Items[i]
		if leader.Spec.NodeName != node || !isProcessOf(holder, leader.Name) {
			continue
		}
		col.collected.LeaderLost = time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0))*time.Second + settings.RetryPeriod
		col.collected.LeaderAlone = !hasSibling(pods.Items, leader)
	}
	return nil
}

// isProcessOf reports whether an election identity, HOSTNAME-PID, belongs to the pod.
func isProcessOf(identity, pod string) bool {
	process, is := strings.CutPrefix(identity, pod+"-")
	return is && process != "" && strings.Trim(process, "0123456789") == ""
}

// hasSibling reports whether a replica on another node could take over.
func hasSibling(pods []corev1.Pod, leader *corev1.Pod) bool {
	for i := range pods {
		p := &pods[i]
		if p.GenerateName == leader.GenerateName && p.Spec.NodeName != "" && p.Spec.NodeName != leader.Spec.NodeName && p.Status.Phase == corev1.PodRunning {
			return true
		}
	}
	return false
}

// leaderlessFor returns how long the failure leaves nodefence without a leader.
func (c *Collected) leaderlessFor() time.Duration {
	if c.LeaderAlone {
		return c.GracePeriod + restartedAfter
	}
	return c.LeaderLost
}
