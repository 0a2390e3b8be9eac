package detectors

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/nodefence/nodefence/fencing"
)

const (
	// nodeAnnotation names the Node; without it the resource has the node's name.
	nodeAnnotation = "remediation.medik8s.io/node-name"
	// timedOut is the annotation by which the detector gives up waiting.
	timedOutAnnotation = "remediation.medik8s.io/nhc-timed-out"
	// finalizer keeps a resource until nodefence's taint is off its node.
	finalizer = "nodefence.io/fencing-remediation"
)

// holders are the kinds of owners that take the Lease of a node before they ask, by the name KIND-NAME.
var leaseHolderKinds = []string{"NodeHealthCheck", "MachineHealthCheck"}

// remediation is a FencingRemediation.
type remediation struct{ *unstructured.Unstructured }

// node is the name of the Node that it is about. Cluster API's name none: they are called as a Machine, which may be any
// cluster's.
func (r remediation) node() string {
	named := r.GetAnnotations()[nodeAnnotation]
	if r.machineOwner() != nil || r.GetLabels()[clusterLabel] != "" {
		return named
	}
	return cmp.Or(named, r.GetName())
}

// asks tells whether the detector still wants something to be done.
func (r remediation) active() bool { return r.GetDeletionTimestamp() == nil && !r.timedOut() }

func (r remediation) timedOut() bool { return r.GetAnnotations()[timedOutAnnotation] != "" }

func (r remediation) hasFinalizer() bool { return slices.Contains(r.GetFinalizers(), finalizer) }

// order is what it asks. ours gives our clock's time of the API server's.
func (r remediation) order(ours func(time.Time) time.Time) fencing.Order {
	at := ours(r.GetCreationTimestamp().Add(time.Second)) // the API server leaves out what is beyond the second
	for _, owner := range r.GetOwnerReferences() {
		if slices.Contains(leaseHolderKinds, owner.Kind) {
			return fencing.Order{By: owner.Kind + " " + owner.Name, Holder: owner.Kind + "-" + owner.Name, At: at}
		}
	}
	return fencing.Order{By: "FencingRemediation " + r.GetName(), At: at}
}

// conditions are what it was told. What somebody else has written there so that it cannot be read counts as nothing.
func (r remediation) conditions() []metav1.Condition {
	status, _, _ := unstructured.NestedMap(r.Object, "status")
	var decoded struct {
		Conditions []metav1.Condition `json:"conditions"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(status, &decoded); err != nil {
		return nil
	}
	return decoded.Conditions
}
