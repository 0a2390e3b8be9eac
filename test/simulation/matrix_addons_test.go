package simulation

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

var addOnRows = []faultRow{{
	name: "webhook-host", title: "A power loss stops a webhook that fails closed for pods, until 20 s after the taint", needs: policyWebhook,
	inject: (*product).losePower, lasts: minutes(0, 1),
	confirm: expectation{failsOver, usualFailover + 30*time.Second, noPage},
}, {
	name: "local-replicas", title: "A power loss leaves one of three replicas and storage daemons waiting for its node", needs: localStorage,
	inject: (*product).losePower, lasts: minutes(6, 7),
	confirm: plainFailover,
}, {
	name: "stuck-pod", title: "The node stays `Ready`, but cannot stop a deleted stateful pod with a grace period of 30 s",
	inject: func(p *product) {
		p.kubelets[p.target()].cannotStopPods = true
		p.changePod("db-"+p.target(), func(pod *corev1.Pod) { beginGracePeriod(pod, 30*time.Second) })
	}, lasts: minutes(6.5, 7),
	repair:  func(p *product) { p.kubelets[p.target()].cannotStopPods = false },
	confirm: expectation{alertsYou, 6 * time.Minute, mayPage},
}}

// hasStuckPod reports whether a Ready node's workload has outlived its grace period by 5 minutes.
func (p *product) hasStuckPod(node string) bool {
	pod := p.workloadOf(node)
	deleted := p.kubelets[node].cannotStopPods && pod != nil && pod.DeletionTimestamp != nil
	return deleted && time.Since(pod.DeletionTimestamp.Time) >= 5*time.Minute-clockSlack
}
