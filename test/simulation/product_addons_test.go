package simulation

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/lab"
)

const (
	// policyWebhook fails closed for the deletion of pods. Its only pod starts on node-1.
	policyWebhook imperfection = "policy-webhook"
	// localStorage gives each of the first three nodes a replica on a local volume, and a Deployment like a Rook OSD.
	localStorage imperfection = "local-storage"
	// deletesStoppedNodes is a cloud controller manager like KubeVirt's, with the finalizer that init enables for it.
	deletesStoppedNodes imperfection = "deletes-stopped-nodes"
)

func (p *product) installAddOns() {
	if p.has(policyWebhook) {
		p.repeat(time.Second, p.stepPolicyWebhook)
	}
	if p.has(deletesStoppedNodes) {
		p.reconfigure("taint: {fast: true}", "taint: {fast: true, finalizer: true}")
		p.runCloudLifecycle(func(node string) bool { return p.servers[node] == nil || p.servers[node].Power() != lab.Off })
	}
	if p.has(localStorage) {
		p.putOwner(statefulSetsResource, "search", map[string]any{"replicas": int64(3)}, nil)
		for i, node := range p.nodes[:3] {
			for _, pod := range []boundReplica{localReplica(i), storageDaemon(i)} {
				p.runReplica(pod, node)
				p.observers = append(p.observers, func() { p.stepBoundReplica(pod, node) })
			}
		}
	}
}

// stepPolicyWebhook reports whether the webhook is still on node-1. Its namespace is exempt from it, so it runs elsewhere 20 s after the taint.
func (p *product) stepPolicyWebhook() bool {
	tainted := p.evicting["node-1"]
	moved := !tainted.IsZero() && time.Since(tainted) >= 20*time.Second
	p.podWebhookDown.Store(!moved && !p.servers["node-1"].online())
	return !moved
}

// boundReplica is a pod that only one node can run.
type boundReplica struct {
	name, ownerKind, owner string
	labels, selector       map[string]string
}

func localReplica(i int) boundReplica {
	return boundReplica{name: fmt.Sprint("search-", i), ownerKind: "StatefulSet", owner: "search"}
}

// storageDaemon has a Deployment of its own, which selects the node of its disk.
func storageDaemon(i int) boundReplica {
	const hash = "8cb4dc4f8"
	owner := fmt.Sprintf("rook-ceph-osd-%d-%s", i, hash)
	return boundReplica{
		name: owner + "-rjpjl", ownerKind: "ReplicaSet", owner: owner,
		labels:   map[string]string{"app": "rook-ceph-osd", "app.kubernetes.io/instance": fmt.Sprint(i), "pod-template-hash": hash},
		selector: map[string]string{corev1.LabelHostname: fmt.Sprint("node-", i+1)},
	}
}

// placeReplica replaces the pod with a pending one. Without a node, that is unschedulable.
func (w *world) placeReplica(r boundReplica, node string) {
	_ = w.api.remove(podsResource, "default", r.name) // It may not exist.
	w.ownedPod(node, r.name, r.ownerKind, r.owner, r.labels)
	w.changePod(r.name, func(p *corev1.Pod) {
		p.Spec.NodeSelector, p.Status.Phase = r.selector, corev1.PodPending
		if node == "" {
			p.Status.Conditions = []corev1.PodCondition{{
				Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: "no node matches the node affinity",
			}}
		}
	})
}

func (w *world) runReplica(r boundReplica, node string) {
	w.placeReplica(r, node)
	w.changePod(r.name, func(p *corev1.Pod) {
		p.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: podReadiness(true)}
	})
}

// stepBoundReplica does the work of the pod's controller, the scheduler and the kubelet.
func (p *product) stepBoundReplica(r boundReplica, node string) {
	o, _ := p.api.get(podsResource, "default", r.name) // The only error is "not found".
	switch pod, exists := o.(*corev1.Pod); {
	case !exists:
		p.placeReplica(r, "")
	case pod.Spec.NodeName == "" && p.schedulable(node):
		p.runReplica(r, node)
	}
}
