package story

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab/ceph"
	"github.com/nodefence/nodefence/test/lab/ceph/csiaddons"
)

// Ceph joins a real Ceph cluster to a world, through the stand-in for csi-addons.
type Ceph struct {
	*ceph.Cluster
	w *World
	// Each node has two addresses. Its writers use the one in clients, and csi-addons reports the other.
	clients, reported map[string]*ceph.Node
	// skipsFences makes a fence succeed without any effect.
	skipsFences atomic.Bool
}

// AddToBlocklist implements csiaddons.Blocklist.
func (c *Ceph) AddToBlocklist(ctx context.Context, cidr string, d time.Duration) error {
	if c.skipsFences.Load() {
		return nil
	}
	return c.Cluster.AddToBlocklist(ctx, cidr, d)
}

// UseCeph assigns each node two client addresses, and starts nodefence with storage fencing. stop ends csi-addons.
func (w *World) UseCeph(ctx context.Context, cluster *ceph.Cluster) (c *Ceph, stop func(), err error) {
	c = &Ceph{Cluster: cluster, w: w, clients: map[string]*ceph.Node{}, reported: map[string]*ceph.Node{}}
	driver := &csiaddons.Driver{Client: w.dynamic, Name: controlplane.DiskDriver, Namespace: "ceph",
		Clusters: map[string]csiaddons.Cluster{controlplane.DiskCluster: {FSID: cluster.FSID(), Blocklist: c}}}
	permissions, err := config.Manifests.ReadFile("rbac/storage/storage.yaml")
	if err = errors.Join(err, w.apply(ctx, permissions), csiaddons.InstallCRDs(ctx, w.dynamic), driver.CreateClass(ctx, "rbd", controlplane.DiskCluster)); err != nil {
		return nil, nil, err
	}
	for name := range w.Nodes {
		c.clients[name], c.reported[name], err = cluster.AddOverlayNode(ctx)
		if err != nil {
			return nil, nil, err
		}
		// nodefence learns addresses only from a node that has been Ready for a while.
		longAgo := fmt.Appendf(nil, `{"status":{"conditions":[{"type":"Ready","lastTransitionTime":%q}]}}`, time.Now().Add(-time.Hour).Format(time.RFC3339))
		_, err = w.Cluster.Admin.CoreV1().Nodes().Patch(ctx, name, types.StrategicMergePatchType, longAgo, metav1.PatchOptions{}, "status")
		if err = errors.Join(err, driver.PublishNode(ctx, name, c.reported[name].CIDR())); err != nil {
			return nil, nil, err
		}
	}
	controller, err := driver.StartController()
	if err != nil {
		return nil, nil, err
	}
	w.storageFence = "rbd"
	return c, controller.Stop, w.StartNodefence(ctx)
}

// Sabotage is a way to defeat a storage fence, which the checker must notice.
type Sabotage string

// The kinds of sabotage.
const (
	NoSabotage  Sabotage = ""
	SkipFence   Sabotage = "the fence is skipped"
	LiftedEarly Sabotage = "the fence is lifted early"
)

// StorageFence cuts a node and its BMC off while its pod keeps writing to Ceph, and fails the pod over. It returns the
// checker's result, and separately any other failure.
func (c *Ceph) StorageFence(ctx context.Context, n *Node, app string, sabotage Sabotage) (checked, err error) {
	w := c.w
	w.Timeline.Title(n.Name+" and its BMC are cut off, but its pod keeps writing", "nodefence fences the node's storage, and then taints it. "+string(sabotage))
	c.skipsFences.Store(sabotage == SkipFence)
	image, err := c.CreateImage(ctx, app)
	if err != nil {
		return nil, err
	}
	if err := c.placeCovered(ctx, n, app); err != nil {
		return nil, err
	}
	old, err := c.startWriter(ctx, image, n.Name)
	if err != nil {
		return nil, err
	}
	defer old.Kill()

	n.BMC.Unreachable(true)
	since := w.fail(n, "%s is cut off", func(string) error { n.os.network.Cut(true); return nil })
	next, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", n.Name)
	if err != nil {
		return nil, err
	}
	w.Timeline.Add("scenario", "the workload is running on %s, %.1f s after the failure", next, time.Since(since).Seconds())
	successor, err := c.startWriter(ctx, image, next)
	if err != nil {
		return nil, err
	}
	defer successor.Kill()

	n.os.network.Cut(false)
	if err := c.awaitOldBoot(ctx, n, since, old, sabotage); err != nil {
		return nil, err
	}
	if sabotage == SkipFence {
		return image.Check(ctx), c.stopAndCheckEvent(ctx)
	}
	if sabotage != NoSabotage {
		return image.Check(ctx), nil
	}
	old.Kill()
	if err := errors.Join(n.Machine.PowerLoss("the story"), w.restore(ctx, n, since, n.Machine.PowerRestore)); err != nil {
		return nil, err
	}
	n.BMC.Unreachable(false)
	left, err := w.dynamic.Resource(csiaddons.NetworkFences).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	if blocked, err := c.BlocklistedFor(ctx, c.clients[n.Name].CIDR()); err != nil || blocked > 0 || len(left.Items) > 0 {
		return nil, failf("after the reboot, %d NetworkFences are left and the node is blocklisted for %s (%v)", len(left.Items), blocked, err)
	}
	return image.Check(ctx), nil
}

// stopAndCheckEvent stops nodefence while a fence exists, as an uninstall would, and checks that an Event reports it.
func (c *Ceph) stopAndCheckEvent(ctx context.Context) error {
	c.w.nodefence.Stop(10 * time.Second)
	events, err := c.w.Cluster.Admin.CoreV1().Events("default").List(ctx, metav1.ListOptions{FieldSelector: "reason=StorageFenced"})
	if err == nil && !slices.ContainsFunc(events.Items, func(e corev1.Event) bool { return strings.Contains(e.Message, "nodefence is stopping") }) {
		return failf("no Event reports the fence that is left behind")
	}
	return err
}

func (c *Ceph) startWriter(ctx context.Context, image *ceph.Image, node string) (*ceph.Writer, error) {
	writer, err := image.StartWriter(c.clients[node])
	if err != nil {
		return nil, err
	}
	if err := writer.WaitAcknowledged(ctx, 16); err != nil {
		writer.Kill()
		return nil, err
	}
	return writer, nil
}

// placeCovered starts a StatefulSet on the node, and checks that rehearse and impact say when a fence covers it.
func (c *Ceph) placeCovered(ctx context.Context, n *Node, app string) error {
	w := c.w
	expectOutput := func(want string, args ...string) error {
		out, err := output(ctx, w.binary, append(args, n.Name, "--kubeconfig", w.Cluster.Kubeconfig(), "-o", "json")...)
		if !strings.Contains(out, want) {
			return failf("nodefence %s did not print %q (%v):\n%s", args[0], want, err, out)
		}
		return nil
	}
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	if err := expectOutput("default/"+app+"-0 has not opted in", "rehearse", "--config", w.configFile()); err != nil {
		return err
	}
	out, err := output(ctx, w.binary, "check", w.configFile(), "--cluster", "--kubeconfig", w.Cluster.Kubeconfig(), "-o", "json")
	if !strings.Contains(out, "a fence could miss one of the node's client addresses") {
		return failf("nodefence check does not warn about the addresses (%v):\n%s", err, out)
	}
	stated := fmt.Appendf(nil, `{"metadata":{"annotations":{"nodefence.io/storage-addresses":"%s,%s"}}}`, c.clients[n.Name].Address, c.reported[n.Name].Address)
	if _, err := w.Cluster.Admin.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, stated, metav1.PatchOptions{}); err != nil {
		return err
	}
	optIn := []byte(`{"metadata":{"annotations":{"nodefence.io/storage-fence":"true"}}}`)
	if _, err := w.Cluster.Admin.CoreV1().Pods("default").Patch(ctx, app+"-0", types.MergePatchType, optIn, metav1.PatchOptions{}); err != nil {
		return err
	}
	// Deleting the FencingMachine makes nodefence check the node immediately.
	_ = w.dynamic.Resource(v1alpha1.FencingMachines).Delete(ctx, n.Name, metav1.DeleteOptions{}) // It may not exist yet.
	err = wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, 3*surveyEvery, true, func(ctx context.Context) (bool, error) {
		fm, err := w.dynamic.Resource(v1alpha1.FencingMachines).Get(ctx, n.Name, metav1.GetOptions{})
		if err != nil {
			return false, nil //nolint:nilerr // It has not been created again yet.
		}
		covered, _, _ := unstructured.NestedStringSlice(fm.Object, "status", "storage", "covered")
		unmet, _, _ := unstructured.NestedStringSlice(fm.Object, "status", "storage", "unmet")
		return len(covered) == 1 && len(unmet) == 0, nil
	})
	if err != nil {
		return fmt.Errorf("wait for the periodic check to find %s covered: %w", n.Name, err)
	}
	return expectOutput(`"covered"`, "impact")
}

// awaitOldBoot waits until the kubelet is back in its old boot, and its writer has been refused or has written again.
func (c *Ceph) awaitOldBoot(ctx context.Context, n *Node, since time.Time, old *ceph.Writer, sabotage Sabotage) error {
	w := c.w
	fc, err := w.WaitCase(ctx, n, since, "held until the machine restarts", heldFor("StorageFenced"))
	if err != nil {
		return err
	}
	if err := w.Cluster.WaitNode(ctx, n.Name, "Ready and tainted", func(node *corev1.Node) bool {
		return controlplane.Ready(node) == corev1.ConditionTrue && outOfService(node)
	}); err != nil {
		return err
	}
	if sabotage == NoSabotage {
		return old.WaitRefused(ctx, 25) // This spans two reconnects.
	}
	if sabotage == LiftedEarly {
		w.Timeline.Add("operator", "sets the NetworkFence to Unfenced")
		lift := []byte(`{"spec":{"fenceState":"Unfenced"}}`)
		if _, err := w.dynamic.Resource(csiaddons.NetworkFences).Patch(ctx, fc.Status.Storage.Fences[0].Name, types.MergePatchType, lift, metav1.PatchOptions{}); err != nil {
			return err
		}
		if _, err := w.WaitCase(ctx, n, since, "distrusted", heldFor("Contradiction")); err != nil {
			return err
		}
	}
	return old.WaitAcknowledged(ctx, 1)
}
