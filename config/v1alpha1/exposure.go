package v1alpha1

import (
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// Exposure lists the pods and volumes that may still be in use on the machine, for as long as it is not proved off.
type Exposure struct {
	// The node's last heartbeat before they were recorded.
	// +optional
	LeaseRenewedAt *metav1.MicroTime `json:"leaseRenewedAt,omitempty"`
	// Pods and volumes that Kubernetes still has on the node.
	// +optional
	Running []string `json:"running,omitempty"`
	// Pods and volumes that something other than nodefence has freed to start on another node. They may be in use twice.
	// +optional
	Released []string `json:"released,omitempty"`
	// When the first of them was freed.
	// +optional
	ReleasedAt *metav1.MicroTime `json:"releasedAt,omitempty"`
	// How the first of them was freed.
	// +optional
	Cause string `json:"cause,omitempty"`
	// Tools in use on the node that are known to do this.
	// +optional
	Suspects []string `json:"suspects,omitempty"`
	// Whether the machine was seen to restart after that heartbeat.
	// +optional
	Restarted bool `json:"restarted,omitempty"`
	// Whether a running pod was deleted around the time of that heartbeat.
	// +optional
	ForceDeleted bool `json:"forceDeleted,omitempty"`
}

func fromExposure(x fencing.Exposure) *Exposure {
	if reflect.ValueOf(x).IsZero() {
		return nil
	}
	return &Exposure{LeaseRenewedAt: micro(x.LeaseRenewedAt), Running: convertStrings[string](x.Running), Released: convertStrings[string](x.Released),
		ReleasedAt: micro(x.ReleasedAt), Cause: x.Cause, Suspects: x.Suspects, Restarted: x.Restarted, ForceDeleted: x.ForceDeleted}
}

func (x *Exposure) toExposure() fencing.Exposure {
	if x == nil {
		return fencing.Exposure{}
	}
	return fencing.Exposure{LeaseRenewedAt: timeOf(x.LeaseRenewedAt), Running: convertStrings[fencing.Ref](x.Running), Released: convertStrings[fencing.Ref](x.Released),
		ReleasedAt: timeOf(x.ReleasedAt), Cause: x.Cause, Suspects: x.Suspects, Restarted: x.Restarted, ForceDeleted: x.ForceDeleted}
}

func convertStrings[To, From ~string](from []From) (to []To) {
	for _, s := range from {
		to = append(to, To(s))
	}
	return to
}
