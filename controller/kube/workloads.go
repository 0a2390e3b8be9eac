package kube

import (
	"context"
	"fmt"
	"sort"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"github.com/nodefence/nodefence/fencing"
)

// ourTaint returns nodefence's taint. The names of the effects match Kubernetes'.
func ourTaint(effect fencing.TaintEffect) corev1.Taint {
	return corev1.Taint{Key: OutOfServiceTaint, Value: OutOfServiceValue, Effect: corev1.TaintEffect(effect.String())}
}

// stays reports whether a pod remains on the tainted node indefinitely. A terminating pod always
// leaves, because podgc checks only the taint's key. Other pods leave only under NoExecute, unless
// they tolerate it for ever.
func stays(pod *corev1.Pod, effect fencing.TaintEffect) bool {
	if pod.DeletionTimestamp != nil {
		return false
	}
	if effect == fencing.NoSchedule {
		return true
	}
	taint := ourTaint(effect)
	for i := range pod.Spec.Tolerations {
		t := &pod.Spec.Tolerations[i]
		if t.TolerationSeconds == nil && t.ToleratesTaint(klog.Background(), &taint, false) {
			return true
		}
	}
	return false
}

// lingers reports whether a terminating pod is waiting for its kubelet. A force-deleted pod waits
// only for finalizers.
func lingers(pod *corev1.Pod) bool {
	return !pod.DeletionTimestamp.IsZero() && (pod.DeletionGracePeriodSeconds == nil || *pod.DeletionGracePeriodSeconds > 0)
}

// workloadsOf divides a node's pods and attachments into those that must leave and those that stay
// (S10). claimOf returns a PersistentVolume's claim as namespace/name.
func workloadsOf(effect fencing.TaintEffect, pods []*corev1.Pod, attachments []*storagev1.VolumeAttachment, claimOf func(pv string) (string, error)) fencing.Workloads {
	w := fencing.Workloads{Known: true}
	kept := map[string]string{} // claim to the pod that keeps it
	for _, pod := range pods {
		name := pod.Namespace + "/" + pod.Name
		if !stays(pod, effect) {
			w.Leaving = append(w.Leaving, name)
			if !pod.DeletionTimestamp.IsZero() {
				w.Terminating++
				if lingers(pod) {
					w.Lingering++
				}
			}
			if idle(pod) {
				w.Idle++
			}
			continue
		}
		w.Staying = append(w.Staying, name)
		for _, claim := range pvcNames(pod) {
			kept[claim] = name
			if effect == fencing.NoSchedule || idle(pod) {
				kept[claim] = "" // The pod leaves once deleted, or would not run elsewhere.
			}
		}
	}
	for _, va := range attachments {
		pv := va.Spec.Source.PersistentVolumeName
		if len(kept) > 0 && pv != nil {
			// A volume with an unknown claim must detach.
			claim, err := claimOf(*pv)
			if pod, keeps := kept[claim]; err == nil && keeps {
				if pod != "" {
					w.Kept = append(w.Kept, pod+" with "+VolumeName(va))
				}
				continue
			}
		}
		w.Attachments = append(w.Attachments, VolumeName(va))
	}
	sort.Strings(w.Leaving)
	sort.Strings(w.Staying)
	sort.Strings(w.Kept)
	sort.Strings(w.Attachments)
	return w
}

// VolumeName returns an attachment's PersistentVolume name, or else its own name.
func VolumeName(va *storagev1.VolumeAttachment) string {
	if pv := va.Spec.Source.PersistentVolumeName; pv != nil {
		return *pv
	}
	return va.Name
}

// pvcNames returns a pod's PersistentVolumeClaims as namespace/name.
func pvcNames(pod *corev1.Pod) []string {
	var names []string
	for i := range pod.Spec.Volumes {
		v := &pod.Spec.Volumes[i]
		switch {
		case v.PersistentVolumeClaim != nil:
			names = append(names, pod.Namespace+"/"+v.PersistentVolumeClaim.ClaimName)
		case v.Ephemeral != nil:
			names = append(names, pod.Namespace+"/"+pod.Name+"-"+v.Name)
		}
	}
	return names
}

// Workloads returns a node's cached workloads. Use LiveWorkloads before an action.
func (k *Cluster) Workloads(ctx context.Context, node string, effect fencing.TaintEffect) fencing.Workloads {
	pods, err := k.PodsOn(node)
	if err != nil {
		return fencing.Workloads{}
	}
	attachments, err := k.AttachmentsOn(node)
	if err != nil {
		return fencing.Workloads{}
	}
	return workloadsOf(effect, pods, attachments, func(pv string) (string, error) { return k.ClaimOf(ctx, pv) })
}

// LiveWorkloads reads a node's workloads from the API server.
func (k *Cluster) LiveWorkloads(ctx context.Context, node string, effect fencing.TaintEffect) (fencing.Workloads, error) {
	list, err := k.listPods(ctx, node, "")
	if err != nil {
		return fencing.Workloads{}, err
	}
	pods := make([]*corev1.Pod, 0, len(list))
	for i := range list {
		pods = append(pods, &list[i])
	}
	// The API offers no selector for attachments by node.
	all, err := k.Client.StorageV1().VolumeAttachments().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fencing.Workloads{}, fmt.Errorf("list the volume attachments of node %s: %w", node, err)
	}
	var attachments []*storagev1.VolumeAttachment
	for i := range all.Items {
		if all.Items[i].Spec.NodeName == node {
			attachments = append(attachments, &all.Items[i])
		}
	}
	return workloadsOf(effect, pods, attachments, func(pv string) (string, error) { return k.ClaimOf(ctx, pv) }), nil
}

// ClaimOf reads a PersistentVolume's claim, as namespace/name. It is needed too rarely to be
// cached.
func (k *Cluster) ClaimOf(ctx context.Context, pv string) (string, error) {
	v, err := k.Client.CoreV1().PersistentVolumes().Get(ctx, pv, metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("read persistent volume %s: %w", pv, err)
	}
	if v.Spec.ClaimRef == nil {
		return "", nil
	}
	return v.Spec.ClaimRef.Namespace + "/" + v.Spec.ClaimRef.Name, nil
}
