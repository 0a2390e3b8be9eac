package kube

import (
	"slices"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func attachmentNode(o any) ([]string, error) {
	if va, ok := o.(*storagev1.VolumeAttachment); ok {
		return []string{va.Spec.NodeName}, nil
	}
	return nil, nil
}

// trimMeta returns only an object's identity, version and deletion time.
func trimMeta(m metav1.ObjectMeta) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: m.Name, Namespace: m.Namespace, UID: m.UID, ResourceVersion: m.ResourceVersion, DeletionTimestamp: m.DeletionTimestamp}
}

// trimNode keeps all labels and annotations, because the configuration may refer to any of them.
func trimNode(o any) (any, error) {
	if n, ok := o.(*corev1.Node); ok {
		n.ManagedFields = nil
		n.Status = corev1.NodeStatus{
			DaemonEndpoints: n.Status.DaemonEndpoints,
			Addresses:       n.Status.Addresses,
			NodeInfo:        corev1.NodeSystemInfo{BootID: n.Status.NodeInfo.BootID, SystemUUID: n.Status.NodeInfo.SystemUUID, KubeletVersion: n.Status.NodeInfo.KubeletVersion},
			Conditions:      trimConditions(n.Status.Conditions),
			VolumesAttached: n.Status.VolumesAttached, VolumesInUse: n.Status.VolumesInUse,
		}
	}
	return o, nil
}

// standardConditions exist on every node, and are False while it is healthy.
var standardConditions = []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure, corev1.NodeNetworkUnavailable}

// trimConditions keeps Ready whole, and the status and transition time of other conditions. It
// drops standard conditions that are False.
func trimConditions(all []corev1.NodeCondition) (kept []corev1.NodeCondition) {
	for _, c := range all {
		switch {
		case c.Type == corev1.NodeReady:
			kept = append(kept, c)
		case c.Status != corev1.ConditionFalse || !slices.Contains(standardConditions, c.Type):
			kept = append(kept, corev1.NodeCondition{Type: c.Type, Status: c.Status, LastTransitionTime: c.LastTransitionTime})
		}
	}
	return kept
}

func trimAttachment(o any) (any, error) {
	va, ok := o.(*storagev1.VolumeAttachment)
	if !ok {
		return o, nil
	}
	return &storagev1.VolumeAttachment{ObjectMeta: trimMeta(va.ObjectMeta), Spec: va.Spec, Status: storagev1.VolumeAttachmentStatus{
		AttachError: trimVolumeError(va.Status.AttachError), DetachError: trimVolumeError(va.Status.DetachError)}}, nil
}

func trimVolumeError(e *storagev1.VolumeError) *storagev1.VolumeError {
	if e == nil {
		return nil
	}
	return &storagev1.VolumeError{Message: oneLine(e.Message)}
}

func trimClaim(o any) (any, error) {
	l, ok := o.(*coordinationv1.Lease)
	if !ok {
		return o, nil
	}
	return &coordinationv1.Lease{ObjectMeta: trimMeta(l.ObjectMeta), Spec: coordinationv1.LeaseSpec{
		HolderIdentity: l.Spec.HolderIdentity, LeaseDurationSeconds: l.Spec.LeaseDurationSeconds, RenewTime: l.Spec.RenewTime, AcquireTime: l.Spec.AcquireTime}}, nil
}
