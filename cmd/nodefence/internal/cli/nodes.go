package cli

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// IsForgotten reports whether the Node is forgotten (S6), provided that it has nothing to fail over.
func IsForgotten(n *corev1.Node, now time.Time) bool {
	f := kube.NodeFacts(n)
	return !f.UnknownSince.IsZero() && now.Sub(f.UnknownSince) >= fencing.ForgottenAfter && !f.Taint.Present
}
