package story

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

func (w *World) forceDelete(ctx context.Context, pod string) error {
	w.Timeline.Add("scenario", "someone force-deletes the pod %s", pod)
	return w.Cluster.Admin.CoreV1().Pods("default").Delete(ctx, pod, metav1.DeleteOptions{GracePeriodSeconds: new(int64)})
}

// SplitBrain force-deletes a StatefulSet's pod from a hung machine. nodefence raises a critical alert that names the pod,
// and in Fence mode ends it by powering the machine off.
func SplitBrain(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("A pod is force-deleted from "+n.Name+", whose machine is running", "The pod may now run twice, so nodefence raises a critical alert.")
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	since := w.fail(n, "%s hangs", n.Machine.Hang)
	if _, err := w.WaitCase(ctx, n, since, "held because it is powered on", heldFor("PoweredOn")); err != nil {
		return err
	}
	if err := w.forceDelete(ctx, app+"-0"); err != nil {
		return err
	}
	fc, err := w.WaitCase(ctx, n, since, "held for a possible split brain", func(fc *v1alpha1.FencingCase) bool {
		return fc.Status.Hold != nil && fc.Status.Hold.Why() == "PossibleSplitBrain"
	})
	if err != nil {
		return err
	}
	if !strings.Contains(fc.Status.Hold.Message, "default/"+app+"-0") {
		return failf("the alert does not name the pod: %s", fc.Status.Hold.Message)
	}
	if err := w.awaitWarning(ctx, n, "PossibleSplitBrain"); err != nil {
		return err
	}
	if err := w.SetMode("Fence"); err != nil {
		return err
	}
	if fc, err = w.WaitCase(ctx, n, since, "evacuated", evacuated); err != nil {
		return err
	}
	if fc.Status.Hold != nil || n.Machine.Power().String() != "Off" {
		return failf("got power %s and hold %+v, want Off and no hold", n.Machine.Power(), fc.Status.Hold)
	}
	if _, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", n.Name); err != nil {
		return err
	}
	if err := w.SetMode("Confirm"); err != nil {
		return err
	}
	return w.GroundTruth()
}

// InTreeVolume leaves an iSCSI volume, which has no VolumeAttachment, on a machine that is off, and removes its pod.
// nodefence applies the taint, so that Kubernetes detaches the volume without waiting for 6 minutes.
func InTreeVolume(ctx context.Context, w *World, n *Node) error {
	w.Timeline.Title("Only an in-tree iSCSI volume is left on "+n.Name, "The node has no pod and no VolumeAttachment, but it is not empty.")
	core := w.Cluster.Admin.CoreV1()
	_, err := core.Pods("default").Create(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "san"}, Spec: corev1.PodSpec{
		NodeName: n.Name, AutomountServiceAccountToken: new(false), Containers: []corev1.Container{{Name: "db", Image: "lab/db"}},
		Volumes: []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{ISCSI: &corev1.ISCSIVolumeSource{TargetPortal: "127.0.0.1:1", IQN: "iqn.2026-01.com.example:db"}}}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	var volume corev1.UniqueVolumeName
	err = w.Cluster.WaitNode(ctx, n.Name, "attached", func(node *corev1.Node) bool {
		for _, v := range node.Status.VolumesAttached {
			volume = v.Name
		}
		return volume != ""
	})
	if err != nil {
		return err
	}
	since := w.fail(n, "%s loses power", n.Machine.PowerLoss)
	// The hollow kubelet cannot mount the volume, so this reports what a real one would have.
	inUse := fmt.Appendf(nil, `{"status":{"volumesInUse":[%q]}}`, volume)
	if _, err := core.Nodes().Patch(ctx, n.Name, types.MergePatchType, inUse, metav1.PatchOptions{}, "status"); err != nil {
		return err
	}
	if err := w.forceDelete(ctx, "san"); err != nil {
		return err
	}
	if _, err := w.WaitCase(ctx, n, since, "evacuated", evacuated); err != nil {
		return err
	}
	node, err := w.node(ctx, n.Name)
	if err != nil {
		return err
	}
	if len(node.Status.VolumesAttached) > 0 {
		return failf("the case is evacuated, but %s is still attached", volume)
	}
	w.Timeline.Add("scenario", "Kubernetes detached %s, %.1f s after the failure", volume, time.Since(since).Seconds())
	return w.GroundTruth()
}
