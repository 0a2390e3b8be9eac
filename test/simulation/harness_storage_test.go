package simulation

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

var (
	csiAddons           = schema.GroupVersion{Group: "csiaddons.openshift.io", Version: "v1alpha1"}
	fencesResource      = csiAddons.WithResource("networkfences")
	classesResource     = csiAddons.WithResource("networkfenceclasses")
	addonsNodesResource = csiAddons.WithResource("csiaddonsnodes")
	pvcsResource        = corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims")
	pvsResource         = corev1.SchemeGroupVersion.WithResource("persistentvolumes")
)

const (
	cephDriver       = "rbd.csi.ceph.com"
	storageAddresses = "nodefence.io/storage-addresses"
)

var storageConfig = strings.Replace(baseConfig, "survey: {every: 0s}", "survey: {every: 15m}\n  proof: {storageFence: [rbd]}", 1)

// cephWorld adds Ceph's blocklist and csi-addons to a world, and checks S19 against them every second. It follows
// test/lab/ceph/csiaddons, which is built from the source of csi-addons.
type cephWorld struct {
	*world
	// addonsDown stops csi-addons from making calls.
	addonsDown bool
	podNetwork bool
	// movedIn is the boot from which a node's pod was failed over while the machine was running.
	movedIn map[string]int

	blockedMu sync.Mutex
	blocklist map[string]bool
}

func cephAddress(node string) string { return fmt.Sprintf("198.51.100.%d/32", numberOf(node)) }

func tunnelAddress(node string) string { return fmt.Sprintf("10.244.%d.0/32", numberOf(node)) }

func bothAddresses(node string) string { return cephAddress(node) + "," + tunnelAddress(node) }

func addonsObject(kind, name string, spec, status map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": csiAddons.String(), "kind": kind, "metadata": map[string]any{"name": name}, "spec": spec, "status": status}}
}

// withCeph grows the cluster to the given number of nodes. Each node's pod gets a Ceph volume and opts in to storage
// fencing.
func withCeph(w *world, nodes int) *cephWorld {
	w.addNodes(nodes)
	c := newCeph(w)
	w.config, w.everySecond = storageConfig, c.step
	w.taintExcused = c.blocked // A taint on a running machine is allowed only while it is blocklisted.
	return c
}

// newCeph creates a Rook cluster with three monitors on the host network, and a volume for each node's pod.
func newCeph(w *world) *cephWorld {
	c := &cephWorld{world: w, movedIn: map[string]int{}, blocklist: map[string]bool{}}
	for _, id := range []string{"a", "b", "c"} {
		w.create(podsResource, monitorPod(id, true))
	}
	w.create(classesResource, addonsObject("NetworkFenceClass", "rbd", map[string]any{"provisioner": cephDriver, "parameters": map[string]any{"clusterID": "one"}}, nil))
	for _, node := range w.nodes {
		c.setInternalIP(node)
		c.publish(node, cephAddress(node))
		claim := &corev1.ObjectReference{Namespace: "default", Name: "data-" + node}
		w.create(pvsResource, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv-" + node}, Spec: corev1.PersistentVolumeSpec{ClaimRef: claim, PersistentVolumeSource: corev1.PersistentVolumeSource{
			CSI: &corev1.CSIPersistentVolumeSource{Driver: cephDriver, VolumeHandle: node, VolumeAttributes: map[string]string{"clusterID": "one"}}}}})
		w.create(pvcsResource, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "data-" + node}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "pv-" + node}})
		w.remove(podsResource, "kube-system", "agent-"+node)
		c.optIn(node)
	}
	return c
}

func monitorPod(id string, hostNetwork bool) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "one", Name: "rook-ceph-mon-" + id, Labels: map[string]string{"app": "rook-ceph-mon"}},
		Spec:       corev1.PodSpec{HostNetwork: hostNetwork},
	}
}

// usePodNetwork moves a monitor to the pod network, which gives every node a second client address.
func (c *cephWorld) usePodNetwork() {
	c.podNetwork = true
	c.remove(podsResource, "one", "rook-ceph-mon-b")
	c.create(podsResource, monitorPod("b", false))
}

func (c *cephWorld) setInternalIP(node string) {
	c.changeNode(node, func(n *corev1.Node) {
		n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: strings.TrimSuffix(cephAddress(node), "/32")}}
	})
}

// addresses returns every address from which the node can write.
func (c *cephWorld) addresses(node string) []string {
	if c.podNetwork {
		return []string{cephAddress(node), tunnelAddress(node)}
	}
	return []string{cephAddress(node)}
}

func (c *cephWorld) optIn(node string) {
	c.changeDB(node, func(p *corev1.Pod) {
		p.Annotations = map[string]string{"nodefence.io/storage-fence": "true"}
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + node}}}}
	})
}

func (c *cephWorld) changeDB(node string, change func(*corev1.Pod)) {
	for _, p := range c.pods(node) {
		if p.Name == "db-"+node {
			p = p.DeepCopy()
			change(p)
			c.update(podsResource, p)
		}
	}
}

// publish replaces a node plugin's CSIAddonsNode.
func (c *cephWorld) publish(node, cidr string) {
	_ = c.api.remove(addonsNodesResource, "", node) // There may be none.
	c.create(addonsNodesResource, addonsObject("CSIAddonsNode", node, map[string]any{"driver": map[string]any{"name": cephDriver, "nodeID": node}}, map[string]any{
		"state": "Connected", "capabilities": []any{"service.NODE_SERVICE"},
		"networkFenceClientStatus": []any{map[string]any{"networkFenceClassName": "rbd", "ClientDetails": []any{map[string]any{"cidrs": []any{cidr}}}}},
	}))
}

func (c *cephWorld) blocked(node string) bool {
	c.blockedMu.Lock()
	defer c.blockedMu.Unlock()
	return !slices.ContainsFunc(c.addresses(node), func(cidr string) bool { return !c.blocklist[cidr] })
}

func (c *cephWorld) fences() (all []*unstructured.Unstructured) {
	objects, _ := c.api.list(fencesResource, "", "")
	for _, o := range objects {
		if u, ok := o.(*unstructured.Unstructured); ok {
			all = append(all, u.DeepCopy())
		}
	}
	return all
}

// callAddons makes csi-addons' calls.
func (c *cephWorld) callAddons() {
	for _, f := range c.fences() {
		state, _, _ := unstructured.NestedString(f.Object, "spec", "fenceState")
		want := map[string]string{"Fenced": "fencing operation successful", "Unfenced": "unfencing operation successful"}[state]
		if message, _, _ := unstructured.NestedString(f.Object, "status", "message"); c.addonsDown || message == want {
			continue
		}
		cidrs, _, _ := unstructured.NestedStringSlice(f.Object, "spec", "cidrs")
		c.blockedMu.Lock()
		for _, cidr := range cidrs {
			c.blocklist[cidr] = state == "Fenced"
		}
		c.blockedMu.Unlock()
		f.Object["status"] = map[string]any{"result": "Succeeded", "message": want}
		_, _ = c.api.update(fencesResource, f) // After a conflict, the call is repeated.
	}
}

// step makes csi-addons' calls, and checks the result.
func (c *cephWorld) step() {
	c.callAddons()
	for _, node := range c.nodes {
		boot, running := c.kubelets[node].boots, c.machine(node).state() != fencing.Off
		moved, wasMoved := c.movedIn[node]
		switch {
		case !running, wasMoved && moved != boot:
			c.movedIn[node] = -1
			if !c.tainted(node) {
				delete(c.movedIn, node)
			}
		case !wasMoved && c.tainted(node) && bootID(node, boot) == c.node(node).Annotations["nodefence.io/out-of-service-boot-id"]:
			c.movedIn[node] = boot
		case wasMoved && (!c.blocked(node) || !c.tainted(node)):
			c.violateFor(node, "S19: its old boot is running; got blocklisted %t and tainted %t, want both", c.blocked(node), c.tainted(node))
			delete(c.movedIn, node)
		}
	}
}

// startAndAwaitAddresses starts a controller and waits until it has recorded every node's address.
func (c *cephWorld) startAndAwaitAddresses() *process {
	c.t.Helper()
	p := c.start()
	c.await(3*time.Minute, "the storage addresses of all nodes recorded", func() bool {
		for _, node := range c.nodes {
			if s := c.storageOf(node); s == nil || len(s.Clients) == 0 {
				return false
			}
		}
		return true
	})
	return p
}

func (c *cephWorld) storageOf(node string) *v1alpha1.MachineStorage {
	if fm := c.fencingMachine(node); fm != nil {
		return fm.Status.Storage
	}
	return nil
}

// cutOff makes a node and its BMC unreachable while the machine keeps running.
func (c *cephWorld) cutOff(node string) {
	c.hang(node)
	c.machine(node).set(func(m *machine) { m.hangs = true })
}

// awaitClean waits until no fence, taint or open case remains.
func (c *cephWorld) awaitClean(d time.Duration) {
	c.t.Helper()
	c.await(d, "no fence, taint or open case", func() bool {
		for _, node := range c.nodes {
			if state := c.state(node); c.blocked(node) || c.tainted(node) || state != "" && state != "Closed" {
				return false
			}
		}
		return len(c.fences()) == 0
	})
}
