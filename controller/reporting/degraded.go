package reporting

import (
	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Degraded reports a change in the state of a degraded node.
func (r *Reporter) Degraded(node string, uid types.UID, group string, e fencing.Entry) {
	r.Notifier.Notify(message.OfDegraded(node, group, e))
	if e.Severity != fencing.Info {
		e.Message += ". " + e.Reason.Remedy(node)
		r.Metrics.Alerts.WithLabelValues(string(e.Reason), e.Severity.String()).Inc()
	}
	r.Log.Log(level(e.Severity), e.Message, zap.String("node", node), zap.String("group", group), zap.String("reason", string(e.Reason)))
	r.Event(&corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: node, UID: uid}, eventType(e.Severity), string(e.Reason), e.Message)
}
