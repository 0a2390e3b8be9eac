package simulation

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// noteStaleMounts records whether the taint has taken all the volumes of the node's current boot. The taint may then stay until the
// machine restarts (S10).
func (c *chaos) noteStaleMounts(h *host, n *corev1.Node) {
	s, attached := &h.seen, len(c.attachments(h.node)) > 0
	s.hadVolumes = attached || s.hadVolumes && s.ours
	sameBoot := n.Annotations[kube.BootIDAnnotation] == bootID(h.node, h.k.boots)
	s.staleMounts = s.ours && sameBoot && s.hadVolumes && !attached
}

// restartForStaleMounts plays an operator who follows the page about stale mounts, once the faults have ended. Without that page,
// the taint stays, and checkRest reports it.
func (c *chaos) restartForStaleMounts(h *host) {
	s := &h.seen
	if c.faultsEnded && s.staleMounts && c.overdue(s.heartbeatsSince, 2*pageBound) && c.alerted(h.node) {
		c.logEvent(h.node, "is restarted by an operator, because it has stale mounts")
		c.powerOn(h)
		s.staleMounts = false
	}
}
