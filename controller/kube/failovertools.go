package kube

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
)

// removingDrivers are the CSI drivers whose products can delete pods and attachments from an unreachable node without
// proof that its machine is off. docs/storage.md has the sources.
var removingDrivers = map[string]string{"driver.longhorn.io": "Longhorn", "pxd.portworx.com": "Portworx (Stork)"}

const (
	// harvesterLabel is on every node of a Harvester cluster, which applies the out-of-service taint after a timeout.
	harvesterLabel = "harvesterhci.io/managed"
	// kueueAnnotation allows Kueue to force-delete a pod on an unreachable node.
	kueueAnnotation = "kueue.x-k8s.io/safe-to-forcefully-delete"
)

func kueueMayDelete(p *corev1.Pod) bool { return p.Annotations[kueueAnnotation] == "true" }

// failoverToolsOf returns fencing.Workloads.FailoverTools for a node.
func failoverToolsOf(n *corev1.Node, pods []*corev1.Pod, attachments []*storagev1.VolumeAttachment) (tools []string) {
	if _, ok := n.Labels[harvesterLabel]; ok {
		tools = append(tools, "Harvester")
	}
	if slices.ContainsFunc(pods, kueueMayDelete) {
		tools = append(tools, "Kueue")
	}
	for _, va := range attachments {
		if tool, ok := removingDrivers[va.Spec.Attacher]; ok {
			tools = append(tools, tool)
		}
	}
	slices.Sort(tools)
	return slices.Compact(tools)
}
