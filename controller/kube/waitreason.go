package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

const (
	maxReasonBytes = 500
	// maxVolumeReads and maxPodEvents bound what is read to explain one pod.
	maxVolumeReads, maxPodEvents = 16, 100
)

// Wait is what a pod is waiting for. The zero value is nothing.
type Wait struct {
	For string
	// Routine is set if a normal start passes through the wait.
	Routine bool
}

// WaitsFor returns why a pod is not running, in the words of the component that blocks it. For a
// terminating pod it names the finalizers. It returns no wait if the pod is Ready or gone. left is the
// node that its volumes must detach from.
func (k *Cluster) WaitsFor(ctx context.Context, namespace, name, left string) (Wait, error) {
	pod, err := k.readPod(ctx, namespace, name)
	if pod == nil {
		return Wait{}, err
	}
	w := k.waitReason(ctx, pod, left)
	w.For = oneLine(w.For)
	return w, nil
}

// readPod returns a whole pod, or nil if it is gone. nodefence may list pods, but not get them.
func (k *Cluster) readPod(ctx context.Context, namespace, name string) (*corev1.Pod, error) {
	list, err := k.Client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + name, ResourceVersion: "0"})
	if err != nil {
		return nil, fmt.Errorf("read what pod %s/%s waits for: %w", namespace, name, err)
	}
	if len(list.Items) != 1 {
		return nil, nil
	}
	return &list.Items[0], nil
}

func (k *Cluster) waitReason(ctx context.Context, pod *corev1.Pod, left string) Wait {
	const node = "a node to be scheduled on"
	terminating := pod.DeletionTimestamp != nil
	switch {
	case terminating && len(pod.Finalizers) > 0:
		return Wait{For: "the removal of its old pod " + pod.Name + ", which has the finalizer " + strings.Join(pod.Finalizers, " and ")}
	case terminating || serves(pod):
		return Wait{}
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return Wait{For: node + ": " + c.Message}
		}
	}
	if pod.Spec.NodeName == "" {
		return Wait{For: node, Routine: true}
	}
	starting := Wait{For: "its containers to become ready", Routine: true}
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		w := s.State.Waiting
		if w == nil || w.Reason == "" {
			continue
		}
		starting = Wait{For: "its container " + s.Name + ": " + w.Reason, Routine: w.Reason == "ContainerCreating" || w.Reason == "PodInitializing"}
		if w.Message != "" {
			return Wait{For: starting.For + ": " + w.Message}
		}
	}
	if w := k.volumeReason(ctx, pod, left); w.For != "" {
		return w
	}
	return cmp.Or(k.eventReason(ctx, pod), starting)
}

// volumeReason returns the attacher's error for one of the pod's volumes, or else says that a volume
// is still attached to the node left. It returns no wait if neither is known.
func (k *Cluster) volumeReason(ctx context.Context, pod *corev1.Pod, left string) Wait {
	claims := pvcNames(pod)
	if len(claims) == 0 || pod.Status.Phase == corev1.PodRunning {
		return Wait{}
	}
	type suspect struct {
		volume string
		wait   Wait
	}
	var failed, attached []suspect
	for _, va := range k.sortedAttachments(pod.Spec.NodeName) {
		if e := va.Status.AttachError; e != nil {
			failed = append(failed, suspect{VolumeName(va), Wait{For: "its volume " + VolumeName(va) + " to attach to " + pod.Spec.NodeName + ": " + e.Message}})
		}
	}
	for _, va := range k.sortedAttachments(left) {
		switch e := va.Status.DetachError; {
		case e != nil:
			failed = append(failed, suspect{VolumeName(va), Wait{For: "its volume " + VolumeName(va) + " to detach from " + left + ": " + e.Message}})
		case left != pod.Spec.NodeName:
			attached = append(attached, suspect{VolumeName(va), Wait{For: "its volumes to detach from " + left, Routine: true}})
		}
	}
	suspects := slices.Concat(failed, attached)
	for _, s := range suspects[:min(len(suspects), maxVolumeReads)] {
		if claim, err := k.PVCOf(ctx, s.volume); err == nil && slices.Contains(claims, claim) {
			return s.wait
		}
	}
	return Wait{}
}

func (k *Cluster) sortedAttachments(node string) []*storagev1.VolumeAttachment {
	all, _ := k.AttachmentsOn(node) // It fails only without the index.
	slices.SortFunc(all, func(a, b *storagev1.VolumeAttachment) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// eventReason returns the newest warning that still applies to a scheduled pod. It returns no wait if
// there is none or the Events cannot be read, because that permission is optional.
func (k *Cluster) eventReason(ctx context.Context, pod *corev1.Pod) Wait {
	selector := "involvedObject.uid=" + string(pod.UID) + ",type=" + corev1.EventTypeWarning
	list, err := k.Client.CoreV1().Events(pod.Namespace).List(ctx, metav1.ListOptions{FieldSelector: selector, Limit: maxPodEvents})
	if err != nil {
		return Wait{}
	}
	warnings := slices.DeleteFunc(list.Items, func(e corev1.Event) bool {
		outdated := e.Reason == "FailedScheduling" || pod.Status.Phase == corev1.PodRunning && e.Reason != "Unhealthy"
		return outdated || e.InvolvedObject.UID != pod.UID || e.Type != corev1.EventTypeWarning || e.Source.Component == "nodefence"
	})
	if len(warnings) == 0 {
		return Wait{}
	}
	newest := slices.MaxFunc(warnings, func(a, b corev1.Event) int { return lastSeen(&a).Compare(lastSeen(&b)) })
	return Wait{For: "its pod to start on " + pod.Spec.NodeName + ": " + newest.Reason + ": " + newest.Message, Routine: routineWarning(&newest)}
}

// routineWarning reports whether a normal start causes the Event. A Multi-Attach warning outlasts the detach that resolves it, and a
// probe fails until its container is ready. Kubernetes shows the difference only in the message.
func routineWarning(e *corev1.Event) bool {
	switch e.Reason {
	case "FailedAttachVolume":
		return strings.HasPrefix(e.Message, "Multi-Attach error")
	case "Unhealthy":
		return strings.HasPrefix(e.Message, "Readiness probe failed") || strings.HasPrefix(e.Message, "Startup probe failed")
	}
	return false
}

// lastSeen returns when an Event last occurred, whichever API version wrote it.
func lastSeen(e *corev1.Event) time.Time {
	if e.Series != nil {
		return e.Series.LastObservedTime.Time
	}
	return cmp.Or(e.LastTimestamp.Time, e.EventTime.Time)
}

func oneLine(s string) string {
	return fencing.Truncate(strings.Join(strings.Fields(s), " "), maxReasonBytes)
}
