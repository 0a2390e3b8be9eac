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

// ourTaint is the taint that nodefence sets. Kubernetes has the same names of effects.
func ourTaint(effect fencing.TaintEffect) corev1.Taint {
	return corev1.Taint{Key: OutOfServiceTaint, Value: OutOfServiceValue, Effect: corev1.TaintEffect(effect.String())}
}

// stays tells whether a pod stays on the tainted node for good. One that is being
// deleted leaves whatever it tolerates: podgc looks at the taint's key alone. Of the
// others, only the effect NoExecute makes any leave: those that do not tolerate it, or
// only for a time.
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

// lingers tells whether a pod is being deleted and waits for a kubelet: one that was deleted
// without a grace period is gone, or waits for its finalizers.
func lingers(pod *corev1.Pod) bool {
	return !pod.DeletionTimestamp.IsZero() && (pod.DeletionGracePeriodSeconds == nil || *pod.DeletionGracePeriodSeconds > 0)
}

// workloadsOf sorts a node's pods and attachments into those that must leave and
// those that stay (S10). claimOf gives the claim, as namespace/name, that a
// PersistentVolume is bound to.
func workloadsOf(effect fencing.TaintEffect, pods []*corev1.Pod, attachments []*storagev1.VolumeAttachment, claimOf func(pv string) (string, error)) fencing.Workloads {
	w := fencing.Workloads{Known: true}
	kept := map[string]string{} // who keeps a claim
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
				kept[claim] = "" // it leaves once it is deleted, or would run nowhere else
			}
		}
	}
	for _, va := range attachments {
		pv := va.Spec.Source.PersistentVolumeName
		if len(kept) > 0 && pv != nil {
			// A volume whose claim cannot be found counts as one that must go.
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

// VolumeName is what people call an attachment: its volume, where it has a name.
func VolumeName(va *storagev1.VolumeAttachment) string {
	if pv := va.Spec.Source.PersistentVolumeName; pv != nil {
		return *pv
	}
	return va.Name
}

// claims lists the claims of a pod, as namespace/name.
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

// Workloads are those of the informers: good for watching, not for acting.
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

// LiveWorkloads are those of the API server itself.
func (k *Cluster) LiveWorkloads(ctx context.Context, node string, effect fencing.TaintEffect) (fencing.Workloads, error) {
	list, err := k.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		return fencing.Workloads{}, fmt.Errorf("list the pods of node %s: %w", node, err)
	}
	pods := make([]*corev1.Pod, 0, len(list.Items))
	for i := range list.Items {
		pods = append(pods, &list.Items[i])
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

// ClaimOf reads a PersistentVolume's claim. It is asked only for volumes of
// nodes that keep a pod with a claim, which are few.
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
