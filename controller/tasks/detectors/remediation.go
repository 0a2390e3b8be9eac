package detectors

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/nodefence/nodefence/controller/kube/ownerkind"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// nodeAnnotation names the Node. Without it, the resource's name does.
	nodeAnnotation = "remediation.medik8s.io/node-name"
	// timedOutAnnotation is set by a detector that has stopped waiting.
	timedOutAnnotation = "remediation.medik8s.io/nhc-timed-out"
	// finalizer keeps a resource until nodefence has removed its taint.
	finalizer = "nodefence.io/fencing-remediation"
	// nodeHealthCheck is the only kind of owner that escalates from one remediator to the next.
	nodeHealthCheck = "NodeHealthCheck"
)

// leaseHolderKinds are the owners that take the node's Lease, as KIND-NAME, before a request.
var leaseHolderKinds = []string{nodeHealthCheck, "MachineHealthCheck"}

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

// createdAt returns the latest time at which the resource can have been created. The API server
// truncates to seconds.
func (r remediation) createdAt() time.Time { return r.GetCreationTimestamp().Add(time.Second) }

// request converts the request for n, which may be nil. fromWallTime maps API server time to the controller's
// clock.
//
// NodeHealthCheck runs one remediator at a time, under one Lease. It sets timedOutAnnotation before
// it starts the next, unless the last one has succeeded (medik8s/node-healthcheck-operator dd444329,
// internal/controller/nodehealthcheck_controller.go). After a success, its Lease may therefore
// belong to another remediator (S8).
func (r remediation) request(n *corev1.Node, fromWallTime func(time.Time) time.Time) fencing.DetectorRequest {
	request := fencing.DetectorRequest{By: "FencingRemediation " + r.GetName(), At: fromWallTime(r.createdAt())}
	owners := r.GetOwnerReferences()
	i := slices.IndexFunc(owners, func(o metav1.OwnerReference) bool { return slices.Contains(leaseHolderKinds, ownerkind.Of(&o)) })
	if i < 0 {
		return request
	}
	owner, conditions := owners[i], r.conditions()
	escalates := owner.Kind == nodeHealthCheck
	request.By = owner.Kind + " " + owner.Name
	if !escalates || !hasSucceeded(conditions) {
		request.Holder = owner.Kind + "-" + owner.Name
	}
	request.CurrentStep = escalates && !hasAnswer(conditions) && !claimedSince(n, r.createdAt())
	return request
}

// claimedSince reports whether another controller has claimed n with a taint after the given time.
// Such a taint is not left from an earlier step. Medik8s' remediators set timeAdded.
func claimedSince(n *corev1.Node, since time.Time) bool {
	return n != nil && slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		return t.TimeAdded != nil && t.TimeAdded.After(since) && len(fencing.ClaimsOf(map[string]string{t.Key: t.Value}, nil)) > 0
	})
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
