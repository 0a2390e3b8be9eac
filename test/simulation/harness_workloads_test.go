package simulation

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// ownedPod creates a pod on a node, with a controller of the given kind and name.
func (w *world) ownedPod(node, name, kind, owner string, labels map[string]string) {
	yes := true
	w.create(podsResource, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "default", Labels: labels, OwnerReferences: []metav1.OwnerReference{{Kind: kind, Name: owner, Controller: &yes}}},
		Spec:       corev1.PodSpec{NodeName: node},
	})
}

// readyPod is like ownedPod, but the pod is Ready.
func (w *world) readyPod(node, name, kind, owner string, labels map[string]string) {
	w.ownedPod(node, name, kind, owner, labels)
	w.changePod(name, func(p *corev1.Pod) {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	})
}

// addShop creates the only pod of the StatefulSet shop on node-1, with a volume.
func (w *world) addShop() {
	w.readyPod("node-1", "shop-0", "StatefulSet", "shop", nil)
	w.changePod("shop-0", func(p *corev1.Pod) {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-shop-0"}
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
	})
}

// putOwner creates or replaces a workload object in the default namespace.
func (w *world) putOwner(r schema.GroupVersionResource, name string, spec, status map[string]any) {
	_ = w.api.remove(r, "default", name) // It may not exist yet.
	u := &unstructured.Unstructured{Object: map[string]any{"spec": spec, "status": status}}
	u.SetNamespace("default")
	u.SetName(name)
	u.SetUID(types.UID(r.Resource + "-" + name))
	w.create(r, u)
}

func (w *world) setBudget(name, app string, allowed int32) {
	b := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "default"},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}},
		Status:     policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: allowed},
	}
	if _, err := w.api.get(budgetsResource, "default", name); err == nil {
		w.update(budgetsResource, b)
		return
	}
	w.create(budgetsResource, b)
}

// The virtual machine helpers simulate KubeVirt's virt-controller as of kubevirt.io/kubevirt d923fdb815cd,
// pkg/virt-controller/watch/vm/vm.go and vmi/lifecycle.go.
var (
	vmsResource  = schema.GroupVersionResource{Group: "kubevirt.io", Version: "v1", Resource: "virtualmachines"}
	vmisResource = schema.GroupVersionResource{Group: "kubevirt.io", Version: "v1", Resource: "virtualmachineinstances"}
)

const oldLauncher, newLauncher = "virt-launcher-erp-x2x4k", "virt-launcher-erp-ccccc"

func (w *world) instanceOn(node, phase string) {
	w.putOwner(vmisResource, "erp", nil, map[string]any{"phase": phase, "nodeName": node})
}

// runVirtualMachine runs erp on node-1 with a hot-plugged volume, after a migration from node-2. A
// nil spec means a bare instance.
func (w *world) runVirtualMachine(spec map[string]any) {
	if spec != nil {
		w.putOwner(vmsResource, "erp", spec, nil)
	}
	w.instanceOn("node-1", "Running")
	w.readyPod("node-1", oldLauncher, "VirtualMachineInstance", "erp", nil)
	w.readyPod("node-1", "hp-volume-k9k9k", "Pod", oldLauncher, nil)
	w.ownedPod("node-2", "virt-launcher-erp-bbbbb", "VirtualMachineInstance", "erp", nil)
	w.changePod("virt-launcher-erp-bbbbb", func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded })
	w.start()
	w.run(30 * time.Second)
}
