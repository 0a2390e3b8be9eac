package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// addCephFS adds a second driver, whose plugins have the given capabilities, and gives the pod on node-1 one of its volumes.
func (c *cephWorld) addCephFS(capabilities []any) {
	const driver = "cephfs.csi.ceph.com"
	c.config = strings.Replace(c.config, "[rbd]", "[rbd, cephfs]", 1)
	c.create(classesResource, addonsObject("NetworkFenceClass", "cephfs", map[string]any{"provisioner": driver, "parameters": map[string]any{"clusterID": "one"}}, nil))
	for _, node := range c.nodes {
		c.create(addonsNodesResource, addonsObject("CSIAddonsNode", node+"-cephfs", map[string]any{"driver": map[string]any{"name": driver, "nodeID": node}}, map[string]any{
			"state": "Connected", "capabilities": capabilities,
			"networkFenceClientStatus": []any{map[string]any{"networkFenceClassName": "cephfs", "ClientDetails": []any{map[string]any{"cidrs": []any{cephAddress(node)}}}}},
		}))
	}
	source := &corev1.CSIPersistentVolumeSource{Driver: driver, VolumeHandle: "shared", VolumeAttributes: map[string]string{"clusterID": "one"}}
	c.create(pvsResource, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "shared"}, Spec: corev1.PersistentVolumeSpec{PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: source}}})
	c.create(pvcsResource, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "shared"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "shared"}})
	c.changeDB("node-1", func(p *corev1.Pod) {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "shared"}
		p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "shared", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}})
	})
}

func TestStorageFenceUsesOnlyTheAddressesOfNodePlugins(t *testing.T) {
	t.Parallel()
	const reportsClients = "network_fence.GET_CLIENTS_TO_FENCE"
	for name, plugin := range map[string]struct {
		capabilities []any
		accepted     bool
	}{
		// ceph-csi v3.17.0, internal/csi-addons/cephfs/identity.go
		"the CephFS node plugin": {[]any{reportsClients}, true},
		"both services":          {[]any{"service.CONTROLLER_SERVICE", "service.NODE_SERVICE", reportsClients}, true},
		"a provisioner":          {[]any{"service.CONTROLLER_SERVICE", "network_fence.NETWORK_FENCE", reportsClients}, false},
		"another capability":     {[]any{"network_fence.NETWORK_FENCE"}, false},
		"no capabilities":        {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				c := withCeph(w, 3)
				c.addCephFS(plugin.capabilities)
				c.startAndAwaitAddresses()
				c.cutOff("node-1")
				w.run(2 * time.Minute)
				tainted, fences, hold := w.tainted("node-1"), len(c.fences()), w.holdMessage("node-1")
				switch {
				case plugin.accepted && (!tainted || fences != 2):
					t.Errorf("got tainted %t, %d fences and the hold %q, want the taint and a fence for each class", tainted, fences, hold)
				case !plugin.accepted && (tainted || fences > 0 || !strings.Contains(hold, "no client address for class cephfs")):
					t.Errorf("got tainted %t, %d fences and the hold %q, want only a hold for the missing address", tainted, fences, hold)
				}
				w.boot("node-1")
				c.awaitClean(2 * time.Minute)
			})
		})
	}
}
