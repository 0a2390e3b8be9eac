package impact

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube/ownerkind"
)

// The rules in this file follow KubeVirt at d923fdb8: pkg/virt-controller/watch/vm (syncRunStrategy)
// and pkg/virt-controller/watch/replicaset. An instance fails when its virt-launcher pod is gone,
// and its controller decides whether a new one starts.
const (
	kindVirtualMachine = "VirtualMachine"
	kindInstance       = "VirtualMachineInstance"
	kindInstanceSet    = "VirtualMachineInstanceReplicaSet"
	// instanceNodeLabel names the node that runs an instance.
	instanceNodeLabel = "kubevirt.io/nodeName"
)

// instance is a VirtualMachineInstance. controller is the kind of its controller, if any.
type instance struct{ controller, runStrategy, node string }

// AddVirtualMachineInstance adds a KubeVirt instance. runStrategy is that of its VirtualMachine, or
// empty if it has none or that could not be read.
func (s *Snapshot) AddVirtualMachineInstance(vmi *metav1.ObjectMeta, runStrategy string) {
	controller := ownerkind.Of(metav1.GetControllerOfNoCopy(vmi))
	s.instances[vmi.Namespace+"/"+vmi.Name] = instance{controller: controller, runStrategy: runStrategy, node: vmi.Labels[instanceNodeLabel]}
}

// restart returns why the instance would stay down, or "" if it would restart. known is false if
// that cannot be determined.
func (i instance) restart() (staysDown Cause, known bool) {
	switch i.controller {
	case "":
		return bareInstance, true
	case kindInstanceSet:
		return "", true
	case kindVirtualMachine:
		switch i.runStrategy {
		case "Always", "RerunOnFailure":
			return "", true
		case "Manual", "Once", "Halted":
			return noRestart, true
		}
	}
	return "", false
}

// resolveVirtualMachines applies each instance's restart policy to its pod.
func (s *Snapshot) resolveVirtualMachines() {
	for _, w := range s.workloads {
		vmi, found := s.instances[w.Name]
		if w.Kind != kindVirtualMachine || !found {
			continue
		}
		if vmi.controller != kindVirtualMachine {
			w.shownKind = kindInstance
		}
		var staysDown Cause
		staysDown, w.restartKnown = vmi.restart()
		// The second pod of a live migration is not a replica.
		n, known := s.byName[vmi.node]
		if i := slices.IndexFunc(w.pods, func(at int32) bool { return known && s.pods[at].node == n }); i >= 0 {
			for _, at := range w.pods {
				s.pods[at].workload = nil
			}
			w.pods = w.pods[i : i+1]
		}
		for _, at := range w.pods {
			s.pods[at].workload = w
			if staysDown != "" {
				s.pods[at].immovable = staysDown
			}
		}
	}
}
