package workloads

// The behaviour of KubeVirt is taken from kubevirt.io/kubevirt at d923fdb815cd (after v1.9.0-beta.0),
// pkg/virt-controller/watch: vm/vm.go (syncRunStrategy) and vmi/lifecycle.go. An instance has its
// VirtualMachine's name and controls the launcher pod. It stays Running until that pod is gone, and
// then fails. The run strategies Always and RerunOnFailure replace it; Manual and Once do not.

import (
	"context"
	"slices"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

const virtualMachine, instance = "VirtualMachine", "VirtualMachineInstance"

// withVirtualMachines replaces each instance with its VirtualMachine, which outlives it. An instance
// that cannot be looked up is tracked by its launcher pods instead.
func (t *Tracker) withVirtualMachines(ctx context.Context, lost []fencing.WorkloadOutage) []fencing.WorkloadOutage {
	for i := range lost {
		if lost[i].Kind != instance {
			continue
		}
		if err := t.findVirtualMachine(ctx, &lost[i]); err != nil && !apierrors.IsNotFound(err) {
			t.RetryLog.Warn("failed to look up a virtual machine, so only its launcher pod is tracked; config/rbac/owners.yaml has the required permissions", zap.Error(err))
		}
	}
	return lost
}

// runsElsewhere reports whether the workload is a guest on another node. Its pod on this one is then the other end of a live migration.
func (t *Tracker) runsElsewhere(ctx context.Context, w *fencing.WorkloadOutage, node string) bool {
	if w.Kind != instance {
		return false
	}
	vmi, err := t.readOwner(ctx, instance, w.Namespace, w.Name)
	return err == nil && vmi.Status.Phase == "Running" && vmi.Status.NodeName != "" && vmi.Status.NodeName != node
}

func (t *Tracker) findVirtualMachine(ctx context.Context, w *fencing.WorkloadOutage) error {
	vm, err := t.readOwner(ctx, virtualMachine, w.Namespace, w.Name)
	if err == nil {
		w.Kind, w.UID, w.StaysDown = virtualMachine, string(vm.UID), vm.staysDown()
	}
	if !apierrors.IsNotFound(err) {
		return err
	}
	vmi, err := t.readOwner(ctx, instance, w.Namespace, w.Name)
	if err == nil && metav1.GetControllerOfNoCopy(vmi) == nil {
		w.StaysDown = "no VirtualMachine manages it"
	}
	return err
}

// staysDown returns why KubeVirt will not replace a VirtualMachine's failed instance, or "".
func (o *owner) staysDown() string {
	if s := o.Spec.RunStrategy; s == "Manual" || s == "Once" {
		return "its runStrategy is " + s
	}
	if o.stopped() {
		return "it is set to stop"
	}
	return ""
}

// stopped reports whether a VirtualMachine is meant to be off. RerunOnFailure does not restart one
// that was shut down in an orderly way.
func (o *owner) stopped() bool {
	return o.Spec.RunStrategy == "Halted" || o.Spec.Running != nil && !*o.Spec.Running ||
		o.Spec.RunStrategy == "RerunOnFailure" && o.Status.PrintableStatus == "Stopped"
}

// diagnoseInstance reports whether a VirtualMachine's instance is running. The launcher pod does not
// show that: it can be Ready before the guest starts, and unready while the guest runs.
func (t *Tracker) diagnoseInstance(ctx context.Context, p *downWorkload) (diagnosis, error) {
	vmi, err := t.readOwner(ctx, instance, p.Namespace, p.Name)
	switch {
	case apierrors.IsForbidden(err) && len(p.scan.On) > 0:
		return diagnosis{runsOn: p.scan.On[0]}, nil // The launcher pod is the best evidence left.
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
		return diagnosis{}, nil
	case err != nil:
		return diagnosis{}, err
	}
	// The lost instance still reads Running, so on its node only a Ready launcher pod counts.
	node := vmi.Status.NodeName
	if vmi.Status.Phase == "Running" && (node != p.Node || slices.Contains(p.scan.On, node)) {
		return diagnosis{runsOn: node}, nil
	}
	return diagnosis{waitsFor: "its new VirtualMachineInstance to run; the current one is in phase " + quote(vmi.Status.Phase)}, nil
}
