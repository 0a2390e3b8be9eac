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
	// nodeAnnotation names the Node. Without it, the resource's name does.
	nodeAnnotation = "remediation.medik8s.io/node-name"
	// timedOutAnnotation is set by a detector that has stopped waiting.
	timedOutAnnotation = "remediation.medik8s.io/nhc-timed-out"
	// finalizer keeps a resource until nodefence has removed its taint.
	finalizer = "nodefence.io/fencing-remediation"
)

// leaseHolderKinds are the owners that take the node's Lease, as KIND-NAME, before a request.
var leaseHolderKinds = []string{"NodeHealthCheck", "MachineHealthCheck"}

// remediation is a FencingRemediation.
type remediation struct{ *unstructured.Unstructured }

// node returns the name of the Node. Cluster API names its resources after a Machine, which may
// belong to any cluster, so their names are not used.
func (r remediation) node() string {
	named := r.GetAnnotations()[nodeAnnotation]
	if r.machineOwner() != nil || r.GetLabels()[clusterLabel] != "" {
		return named
	}
	return cmp.Or(named, r.GetName())
}

// active reports whether the detector still wants the node fenced.
func (r remediation) active() bool { return r.GetDeletionTimestamp() == nil && !r.timedOut() }

func (r remediation) timedOut() bool { return r.GetAnnotations()[timedOutAnnotation] != "" }

func (r remediation) hasFinalizer() bool { return slices.Contains(r.GetFinalizers(), finalizer) }

// order converts the request. ours maps API server time to the controller's clock.
func (r remediation) order(ours func(time.Time) time.Time) fencing.Order {
	at := ours(r.GetCreationTimestamp().Add(time.Second)) // The API server truncates to seconds.
	for _, owner := range r.GetOwnerReferences() {
		if slices.Contains(leaseHolderKinds, owner.Kind) {
			return fencing.Order{By: owner.Kind + " " + owner.Name, Holder: owner.Kind + "-" + owner.Name, At: at}
		}
	}
	return fencing.Order{By: "FencingRemediation " + r.GetName(), At: at}
}

// conditions returns the status conditions, or nil if they are malformed.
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
