package kube

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// The kubelet writes these to the Ready condition during a shutdown (k8s.io/kubernetes v1.37.2,
// pkg/kubelet/nodestatus/setters.go, ReadyCondition, and
// pkg/kubelet/nodeshutdown/nodeshutdown_manager_linux.go, ShutdownStatus).
const (
	shutdownReason  = "KubeletNotReady"
	shutdownMessage = "node is shutting down"
	// softSuffix starts the kubelet's list of unmet soft requirements.
	softSuffix = ". WARNING: "
)

// shuttingDown reports whether a shutdown is announced, by the lifecycle condition or by the kubelet.
// With several reasons, the kubelet's message is a list in brackets.
func shuttingDown(n *corev1.Node) bool {
	if hasCondition(n, corev1.NodeGracefulNodeShutdownInProgress) {
		return true
	}
	for i := range n.Status.Conditions {
		c := &n.Status.Conditions[i]
		if c.Type != corev1.NodeReady || c.Status != corev1.ConditionFalse || c.Reason != shutdownReason {
			continue
		}
		message, _, _ := strings.Cut(c.Message, softSuffix)
		message = strings.TrimSuffix(strings.TrimPrefix(message, "["), "]")
		return slices.Contains(strings.Split(message, ", "), shutdownMessage)
	}
	return false
}
