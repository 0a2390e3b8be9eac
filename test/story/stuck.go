package story

import (
	"context"
	"fmt"
	"strings"
	"time"

	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
)

// diskHolder is a machine outside the cluster, and the name of the attachment by which it holds a disk.
const diskHolder = "backup-host"

// Stuck fails over a StatefulSet whose disk the storage system then refuses to attach. The operators are warned with the
// attacher's error. The alert outlives the case, and ends when the pod runs. The world needs an Alertmanager.
func Stuck(ctx context.Context, w *World, lost, spare *Node) error {
	w.Timeline.Title("The replacement cannot attach its disk", "The node is fenced, but the outage ends only when the workload runs again.")
	const ns = metav1.NamespaceDefault
	if err := w.setSchedulable(ctx, spare, false); err != nil {
		return err
	}
	if err := w.Cluster.CreateStatefulSet(ctx, ns, "db", lost.Name); err != nil {
		return err
	}
	if _, err := w.Cluster.WaitRunning(ctx, ns, "db-0", ""); err != nil {
		return err
	}
	since := time.Now()
	w.fail(lost, "%s loses power", lost.Machine.PowerLoss)
	if _, err := w.WaitCase(ctx, lost, since, "evacuated", evacuated); err != nil {
		return err
	}
	if err := w.holdDisk(ctx, "disk-db"); err != nil {
		return err
	}
	if err := w.setSchedulable(ctx, spare, true); err != nil {
		return err
	}
	refusal := "disk disk-db is attached to " + diskHolder
	var seen []v1alpha1.WorkloadOutage
	if _, err := w.WaitCase(ctx, lost, since, "quoting the attacher", func(fc *v1alpha1.FencingCase) bool {
		seen = fc.Status.Workloads
		return len(seen) == 1 && strings.Contains(seen[0].WaitsFor, refusal)
	}); err != nil {
		return failf("%v; its workloads are %+v", err, seen)
	}
	w.Timeline.Add("case", "db waits for %s", seen[0].WaitsFor)
	if seen[0].Unready {
		return failf("the case says that db was not ready before the failure")
	}
	if err := w.restore(ctx, lost, since, lost.Machine.PowerRestore); err != nil {
		return err
	}
	text, err := w.awaitStuckAlert(ctx, true)
	if err != nil {
		return err
	}
	w.Timeline.Text("\n" + text + "\n")
	if !strings.Contains(text, refusal) || !strings.Contains(text, "StatefulSet default/db") {
		return failf("the alert lacks the workload or %q:\n%s", refusal, text)
	}
	if err := w.awaitWarning(ctx, lost, "WorkloadsStuck"); err != nil {
		return err
	}
	if err := w.releaseDisk(ctx); err != nil {
		return err
	}
	// A new pod avoids the back-off of the attacher and the kubelet.
	if err := w.Cluster.Admin.CoreV1().Pods(ns).Delete(ctx, "db-0", metav1.DeleteOptions{}); err != nil {
		return err
	}
	if _, err := w.awaitStuckAlert(ctx, false); err != nil {
		return err
	}
	_, err = w.WaitCase(ctx, lost, since, "recorded as running", func(fc *v1alpha1.FencingCase) bool {
		return len(fc.Status.Workloads) == 1 && fc.Status.Workloads[0].RunsSince != nil
	})
	return err
}

func (w *World) setSchedulable(ctx context.Context, n *Node, on bool) error {
	_, err := w.Cluster.Admin.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, fmt.Appendf(nil, `{"spec":{"unschedulable":%t}}`, !on), metav1.PatchOptions{})
	return err
}

// holdDisk attaches a volume to diskHolder, so that the CSI driver refuses it to every node.
func (w *World) holdDisk(ctx context.Context, volume string) error {
	storage, meta := w.Cluster.Admin.StorageV1(), metav1.ObjectMeta{Name: diskHolder}
	drivers := []storagev1.CSINodeDriver{{Name: controlplane.DiskDriver, NodeID: diskHolder}}
	if _, err := storage.CSINodes().Create(ctx, &storagev1.CSINode{ObjectMeta: meta, Spec: storagev1.CSINodeSpec{Drivers: drivers}}, metav1.CreateOptions{}); err != nil {
		return err
	}
	spec := storagev1.VolumeAttachmentSpec{Attacher: controlplane.DiskDriver, NodeName: diskHolder, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: ptr.To(volume)}}
	if _, err := storage.VolumeAttachments().Create(ctx, &storagev1.VolumeAttachment{ObjectMeta: meta, Spec: spec}, metav1.CreateOptions{}); err != nil {
		return err
	}
	w.Timeline.Add("storage", "%s takes %s", diskHolder, volume)
	return wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, w.stepTimeout(), true, func(ctx context.Context) (bool, error) {
		va, err := storage.VolumeAttachments().Get(ctx, diskHolder, metav1.GetOptions{})
		return err == nil && va.Status.Attached, err
	})
}

func (w *World) releaseDisk(ctx context.Context) error {
	attachments := w.Cluster.Admin.StorageV1().VolumeAttachments()
	if err := attachments.Delete(ctx, diskHolder, metav1.DeleteOptions{}); err != nil {
		return err
	}
	w.Timeline.Add("storage", "%s releases the disk", diskHolder)
	return wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, w.stepTimeout(), true, func(ctx context.Context) (bool, error) {
		_, err := attachments.Get(ctx, diskHolder, metav1.GetOptions{})
		return apierrors.IsNotFound(err), nil
	})
}

// awaitStuckAlert waits until the alert WorkloadsStuck is active or resolved, and returns the description of an active one.
func (w *World) awaitStuckAlert(ctx context.Context, active bool) (text string, err error) {
	err = wait.PollUntilContextTimeout(ctx, time.Second, 7*time.Minute, true, func(ctx context.Context) (bool, error) {
		alerts, err := w.alerts.active(ctx)
		text = ""
		for _, a := range alerts {
			if a.Labels["alertname"] == "WorkloadsStuck" {
				text = a.Annotations["description"]
			}
		}
		return err == nil && (text != "") == active, nil
	})
	if err != nil {
		return "", failf("the alert WorkloadsStuck did not become active=%t: %v", active, err)
	}
	return text, nil
}
