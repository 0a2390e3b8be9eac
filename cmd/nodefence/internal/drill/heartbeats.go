package drill

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// heartbeatWithin is how long a running kubelet can need to renew its Lease.
const heartbeatWithin = 15 * time.Second

// heartbeats follows the Leases of nodes. A Node stays Ready for most of a minute after its machine has stopped, so only a renewal
// shows that it is running.
type heartbeats map[string]heartbeat

type heartbeat struct {
	// renewedAt is by the node's clock.
	renewedAt time.Time
	// seenAt is when the drill saw renewedAt change, or zero.
	seenAt time.Time
}

func (h heartbeats) observe(ctx context.Context, api kube.API, node string) {
	lease, err := api.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return
	}
	renewedAt := kube.LeaseFacts(lease).RenewedAt
	switch last, known := h[node]; {
	case !known:
		h[node] = heartbeat{renewedAt: renewedAt}
	case !renewedAt.Equal(last.renewedAt):
		h[node] = heartbeat{renewedAt: renewedAt, seenAt: time.Now()}
	}
}

// recently reports whether the node has renewed its Lease within heartbeatWithin.
func (h heartbeats) recently(node string) bool { return time.Since(h[node].seenAt) < heartbeatWithin }
