package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FencingRequest is an operator's request to nodefence, for example to confirm that a machine is off, to power a
// machine off, or to pause fencing. Its spec is immutable, so the API server's audit log shows who requested what.
// nodefence responds in the status. The nodefence command creates these requests for you.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=frequest,categories=nodefence
// +kubebuilder:metadata:annotations="helm.sh/resource-policy=keep"
// +kubebuilder:metadata:annotations="argocd.argoproj.io/sync-options=Prune=false"
// +kubebuilder:metadata:annotations="kustomize.toolkit.fluxcd.io/prune=disabled"
// +kubebuilder:selectablefield:JSONPath=`.spec.action`
// +kubebuilder:printcolumn:name="Action",type=string,JSONPath=`.spec.action`
// +kubebuilder:printcolumn:name="Node",type=string,JSONPath=`.spec.nodeName`
// +kubebuilder:printcolumn:name="Group",type=string,JSONPath=`.spec.group`
// +kubebuilder:printcolumn:name="By",type=string,JSONPath=`.spec.requestedBy`
// +kubebuilder:printcolumn:name="Until",type=string,JSONPath=`.spec.until`
// +kubebuilder:printcolumn:name="Answer",type=string,JSONPath=`.status.answer`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Reason",type=string,priority=1,JSONPath=`.spec.reason`
type FencingRequest struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// The request. Immutable.
	Spec FencingRequestSpec `json:"spec"`
	// The response from nodefence.
	// +optional
	Status FencingRequestStatus `json:"status,omitempty"`
}

// FencingRequestList is a list of requests.
//
// +kubebuilder:object:root=true
type FencingRequestList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []FencingRequest `json:"items"`
}

// Pause is the action that suspends fencing until the request expires or is deleted. It needs no
// response.
const Pause = "Pause"

// FencingRequestSpec describes what an operator requests.
//
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="a FencingRequest is immutable; create a new one"
// +kubebuilder:validation:XValidation:rule="self.action == 'Pause' || has(self.nodeName)",message="nodeName is required"
// +kubebuilder:validation:XValidation:rule="self.action != 'Pause' || has(self.until)",message="until is required for a pause, so that a forgotten pause expires"
// +kubebuilder:validation:XValidation:rule="!has(self.nodeName) || !has(self.group)",message="nodeName and group are mutually exclusive"
type FencingRequestSpec struct {
	// Requested action. ConfirmOff confirms manually that the machine is off. PowerOff powers the machine off now. Release
	// removes nodefence's taint from the node. Trust trusts a provider again after a false reading. Retire declares that
	// the machine will not come back, so that nodefence deletes the Node once that is safe. Pause suspends fencing until
	// the given time, for the node, for the group, or for all nodes if neither is set.
	// +kubebuilder:validation:Enum=ConfirmOff;PowerOff;Release;Trust;Retire;Pause
	Action string `json:"action"`
	// Name of the Node.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	NodeName string `json:"nodeName,omitempty"`
	// UID of the Node that the requester saw. It prevents the request from applying to a new Node with the same name.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	NodeUID string `json:"nodeUID,omitempty"`
	// Latest renewal time of the node's Lease that the requester saw. A later renewal means that the machine has run since
	// then, so nodefence refuses the request.
	// +optional
	LeaseRenewedAt *metav1.MicroTime `json:"leaseRenewedAt,omitempty"`
	// Name of the configuration group to pause. Only for the Pause action.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Group string `json:"group,omitempty"`
	// Provider to trust again. Only for the Trust action. Defaults to all providers of the node.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Provider string `json:"provider,omitempty"`
	// Why you are making the request, as free text.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=500
	Reason string `json:"reason"`
	// User name of the requester, as the API server knows it. The admission policy in config/rbac/requests.yaml rejects
	// any other name.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	RequestedBy string `json:"requestedBy"`
	// When the pause ends. Only for the Pause action.
	// +optional
	Until *metav1.Time `json:"until,omitempty"`
	// For ConfirmOff and PowerOff: act even in Observe mode or on a cordoned node that the group leaves alone, and ignore
	// the power-off budget, storms, etcd quorum, other fencers' claims and a provider that reports the machine as on or
	// restarting. It never overrides evidence from the API server that the node is alive. For Release: remove the taint
	// even if the node is not Ready.
	// +optional
	Force bool `json:"force,omitempty"`
	// The Node's current boot ID. It lets nodefence power off that boot even if the kubelet sends heartbeats or the node is
	// Ready, and overrides nothing else. Only for the PowerOff action.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	LiveBootID string `json:"liveBootID,omitempty"`
	// Start the machine again once it is proved off and its workloads have left. Only for the PowerOff action.
	// +optional
	PowerOn bool `json:"powerOn,omitempty"`
}

// Responses to a request.
const (
	// RequestGranted means that the node's case acts on the request.
	RequestGranted = "Granted"
	// RequestRefused means that it does not. The message explains why.
	RequestRefused = "Refused"
)

// FencingRequestStatus is the response to a request.
type FencingRequestStatus struct {
	// Granted or Refused. Empty until nodefence responds.
	// +kubebuilder:validation:Enum=Granted;Refused
	// +optional
	Answer string `json:"answer,omitempty"`
	// What happens next, or why the request was refused.
	// +optional
	// +kubebuilder:validation:MaxLength=2000
	Message string `json:"message,omitempty"`
	// True if nodefence meant to start the machine again when it responded.
	// +optional
	PowerOn bool `json:"powerOn,omitempty"`
	// When nodefence responded.
	// +optional
	AnsweredAt *metav1.MicroTime `json:"answeredAt,omitempty"`
}
