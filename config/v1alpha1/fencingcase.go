package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FencingCase is one incident of one node: why nodefence suspects its machine,
// what the machine said, what was concluded and done, and why nothing was done.
// It is written by nodefence alone. Deleting the case of a distrusted provider is
// how a person says that the provider may be believed again.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=fcase,categories=nodefence
// +kubebuilder:metadata:annotations="helm.sh/resource-policy=keep"
// +kubebuilder:selectablefield:JSONPath=`.status.state`
// +kubebuilder:printcolumn:name="Node",type=string,JSONPath=`.spec.nodeName`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.state`
// +kubebuilder:printcolumn:name="Verdict",type=string,JSONPath=`.status.verdict.kind`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.verdict.reason`
// +kubebuilder:printcolumn:name="Held",type=string,JSONPath=`.status.hold.reason`
// +kubebuilder:printcolumn:name="Since",type=date,JSONPath=`.status.openedAt`
// +kubebuilder:printcolumn:name="Detach",type=string,priority=1,JSONPath=`.status.detach.at`
// +kubebuilder:printcolumn:name="Why",type=string,priority=1,JSONPath=`.status.verdict.message`
// +kubebuilder:printcolumn:name="Closed",type=date,priority=1,JSONPath=`.status.closedAt`
// +kubebuilder:printcolumn:name="Namespaces",type=string,priority=1,JSONPath=`.status.namespaces`
// +kubebuilder:printcolumn:name="Group",type=string,priority=1,JSONPath=`.status.group`
// +kubebuilder:printcolumn:name="Opened-At",type=string,priority=1,JSONPath=`.status.openedAt`
// +kubebuilder:printcolumn:name="Power-Offs",type=string,priority=1,JSONPath=`.status.powerOff.attempts`
// +kubebuilder:printcolumn:name="Tainted-At",type=string,priority=1,JSONPath=`.status.taint.appliedAt`
// +kubebuilder:printcolumn:name="Evacuated-At",type=string,priority=1,JSONPath=`.status.taint.evacuatedAt`
// +kubebuilder:printcolumn:name="Closed-At",type=string,priority=1,JSONPath=`.status.closedAt`
// +kubebuilder:printcolumn:name="Last",type=string,priority=1,JSONPath=`.status.timeline[-1:]['exactReason','reason']`
// +kubebuilder:printcolumn:name="Version",type=string,priority=1,JSONPath=`.metadata.resourceVersion`
type FencingCase struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// Which incident this is. It does not change.
	Spec FencingCaseSpec `json:"spec"`
	// Where the case stands, and everything that led there.
	// +optional
	Status FencingCaseStatus `json:"status,omitempty"`
}

// FencingCaseList is a list of cases.
//
// +kubebuilder:object:root=true
type FencingCaseList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []FencingCase `json:"items"`
}

// FencingCaseSpec says which node's incident this is.
//
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="a case is about one incident of one node for good"
type FencingCaseSpec struct {
	// Name of the Node.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	NodeName string `json:"nodeName"`
	// UID of the Node, so that another Node of the same name is another matter.
	// +kubebuilder:validation:MinLength=1
	NodeUID string `json:"nodeUID"`
	// Boot ID that the node had when it fell silent.
	// +optional
	BootID string `json:"bootID,omitempty"`
}

// FencingCaseStatus is where a case stands.
type FencingCaseStatus struct {
	// Where the case stands.
	// +kubebuilder:validation:Enum=Suspected;PoweringOff;Tainting;Tainted;Recovering;Untainting;Distrusted;Closed
	// +optional
	State string `json:"state,omitempty"`
	// Set while the node is still heard of: the power watch has seen its machine go off.
	// +optional
	Early bool `json:"early,omitempty"`
	// Group of the configuration whose policy is in force.
	// +optional
	Group string `json:"group,omitempty"`
	// When the first doubt arose.
	// +optional
	OpenedAt *metav1.MicroTime `json:"openedAt,omitempty"`
	// When the case ended.
	// +optional
	ClosedAt *metav1.MicroTime `json:"closedAt,omitempty"`
	// The Lease's renewal time when the case was opened.
	// +optional
	LeaseRenewedAt *metav1.MicroTime `json:"leaseRenewedAt,omitempty"`
	// Since when the node has not been Ready without a break, by the controller's clock.
	// +optional
	NotReadySince *metav1.MicroTime `json:"notReadySince,omitempty"`
	// Since when the node has been Ready without a break, by the controller's clock.
	// +optional
	ReadySince *metav1.MicroTime `json:"readySince,omitempty"`
	// Since when the kubelet of the tainted node has spoken from a new boot, without being Ready.
	// +optional
	SpeaksSince *metav1.MicroTime `json:"speaksSince,omitempty"`
	// When the kubelet was seen to announce a graceful shutdown.
	// +optional
	ShutdownAnnouncedAt *metav1.MicroTime `json:"shutdownAnnouncedAt,omitempty"`
	// When the machine was last seen to have restarted since the node fell silent.
	// +optional
	RestartedAt *metav1.MicroTime `json:"restartedAt,omitempty"`
	// What the evidence says of the machine.
	// +optional
	Verdict *Verdict `json:"verdict,omitempty"`
	// Why the case may not go on; absent when it may.
	// +optional
	Hold *Hold `json:"hold,omitempty"`
	// Since when the case has waited for a verdict that lasts, while it is not held.
	// +optional
	WaitingSince *metav1.MicroTime `json:"waitingSince,omitempty"`
	// What each provider has said of the machine.
	// +optional
	// +listType=map
	// +listMapKey=provider
	// +kubebuilder:validation:MaxItems=8
	Witnesses []Witness `json:"witnesses,omitempty"`
	// What was done to the machine's power.
	// +optional
	PowerOff *PowerOff `json:"powerOff,omitempty"`
	// What was done to start the machine again.
	// +optional
	PowerOn *PowerOff `json:"powerOn,omitempty"`
	// What was done to the node's out-of-service taint.
	// +optional
	Taint *Taint `json:"taint,omitempty"`
	// What persons were granted, oldest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Requests []GrantedRequest `json:"requests,omitempty"`
	// When the deletion of the Node was first decided and stored.
	// +optional
	DeletionIntendedAt *metav1.MicroTime `json:"deletionIntendedAt,omitempty"`
	// When Kubernetes will detach volumes by itself, without proof that the machine is off.
	// +optional
	Detach *Detach `json:"detach,omitempty"`
	// What the loss of the node hits, as it was when the node was not Ready.
	// +optional
	Disruption *Disruption `json:"disruption,omitempty"`
	// The workloads that ran on the node, and what became of them, StatefulSets first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Workloads []WorkloadOutage `json:"workloads,omitempty"`
	// How many there are: the list keeps the first ones.
	// +optional
	WorkloadsTotal int32 `json:"workloadsTotal,omitempty"`
	// The namespaces of the listed ones, with a comma between two.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Namespaces string `json:"namespaces,omitempty"`
	// What happened, oldest first: the first entry and the newest ones.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	Timeline []TimelineEntry `json:"timeline,omitempty"`
	// What the decisions were made from that said something: policy, case and observation,
	// for nodefence replay. JSON, one decision a line, compressed by gzip. The name puts it
	// at the end of what kubectl describe prints.
	// +optional
	// +kubebuilder:validation:MaxLength=131072
	ZippedJournal []byte `json:"zippedJournal,omitempty"`
	// When the case was cut to a summary, long after it was closed.
	// +optional
	SummarizedAt *metav1.MicroTime `json:"summarizedAt,omitempty"`
	// Of a summary, which has no readings: the providers that were watchdogs.
	// +optional
	// +listType=atomic
	Watchdogs []string `json:"watchdogs,omitempty"`
	// Proved: the machine is proved off. Held: the case may not go on. Tainted:
	// the node carries the case's taint. Evacuated: nothing that had to leave is left.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// Verdict is a conclusion about a machine.
type Verdict struct {
	// +kubebuilder:validation:Enum=Unverifiable;Running;Rebooting;"Off";Suspended;Misidentified;Contradicted
	Kind string `json:"kind"`
	// Reason in one word; docs/reasons.md explains each.
	// +optional
	Reason string `json:"reason,omitempty"`
	// The reason itself, where an earlier version does not know it: reason is then the nearest that it knows.
	// +optional
	ExactReason string `json:"exactReason,omitempty"`
	// Reason in a sentence, with the evidence.
	// +optional
	Message string `json:"message,omitempty"`
	// On whose words it rests.
	// +optional
	Provider string `json:"provider,omitempty"`
	// Since when kind and reason have been so.
	// +optional
	Since *metav1.MicroTime `json:"since,omitempty"`
}

// Hold says why a case may not go on.
type Hold struct {
	// Reason in one word; docs/reasons.md explains each.
	Reason string `json:"reason"`
	// The reason itself, where an earlier version does not know it: reason is then the nearest that it knows.
	// +optional
	ExactReason string `json:"exactReason,omitempty"`
	// +optional
	Message string `json:"message,omitempty"`
	// What a person can do.
	// +optional
	Remedy string `json:"remedy,omitempty"`
	// +optional
	Since *metav1.MicroTime `json:"since,omitempty"`
	// When people were last told.
	// +optional
	AlertedAt *metav1.MicroTime `json:"alertedAt,omitempty"`
	// Set when that was by the one alert of an outage, and not by one of the case's own.
	// +optional
	Shared bool `json:"shared,omitempty"`
	// Since when the others of that outage are back. After a minute the case has an alert of its own.
	// +optional
	AloneSince *metav1.MicroTime `json:"aloneSince,omitempty"`
}

// PowerOff is what was done to the machine's power, off or on.
type PowerOff struct {
	// By which provider.
	// +optional
	Provider string `json:"provider,omitempty"`
	// How many attempts by that provider.
	Attempts int32 `json:"attempts"`
	// When the newest attempt was decided and stored, before it was sent.
	// +optional
	IntendedAt *metav1.MicroTime `json:"intendedAt,omitempty"`
	// When the newest attempt ended.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// Why the newest attempt was not accepted; absent when it was.
	// +optional
	Failure *Failure `json:"failure,omitempty"`
}

// Taint is what was done to the node's out-of-service taint.
type Taint struct {
	// Whose readings proved Off.
	// +optional
	Provider string `json:"provider,omitempty"`
	// The kind of proof: MachineOff, BootEnded or Manual. Absent for an adopted taint, and in cases of earlier versions.
	// +optional
	Proof string `json:"proof,omitempty"`
	// Boot ID of a node that fell silent again while its taint was on.
	// +optional
	BootID string `json:"bootID,omitempty"`
	// When the first reading of the proof was answered.
	// +optional
	OffSince *metav1.MicroTime `json:"offSince,omitempty"`
	// The machine's last reset time in the proof.
	// +optional
	LastReset *metav1.MicroTime `json:"lastReset,omitempty"`
	// The taint's effect; NoExecute when absent.
	// +kubebuilder:validation:Enum=NoExecute;NoSchedule
	// +optional
	Effect string `json:"effect,omitempty"`
	// When the taint was decided and stored, before it was set.
	// +optional
	IntendedAt *metav1.MicroTime `json:"intendedAt,omitempty"`
	// When the intent was given up before the taint was seen on the Node. For a minute the
	// patch may arrive yet, and the case keeps its place in the budget.
	// +optional
	WithdrawnAt *metav1.MicroTime `json:"withdrawnAt,omitempty"`
	// When it was first seen on the Node.
	// +optional
	AppliedAt *metav1.MicroTime `json:"appliedAt,omitempty"`
	// When everything that had to leave had left.
	// +optional
	EvacuatedAt *metav1.MicroTime `json:"evacuatedAt,omitempty"`
	// When people were first told that something does not leave.
	// +optional
	StuckAt *metav1.MicroTime `json:"stuckAt,omitempty"`
	// When the machine or the node was last found to be back.
	// +optional
	RecoveringSince *metav1.MicroTime `json:"recoveringSince,omitempty"`
	// When its removal was decided and stored.
	// +optional
	UntaintIntendedAt *metav1.MicroTime `json:"untaintIntendedAt,omitempty"`
	// When it was first seen to be gone.
	// +optional
	RemovedAt *metav1.MicroTime `json:"removedAt,omitempty"`
}

// Detach is when Kubernetes will detach volumes by itself: not before the machine is
// off, but when its time has run out.
type Detach struct {
	// The earliest moment; absent while Kubernetes waits for somebody.
	// +optional
	At *metav1.MicroTime `json:"at,omitempty"`
	// What is detached then.
	// +optional
	Volume string `json:"volume,omitempty"`
	// Why then, or what Kubernetes waits for.
	// +optional
	Message string `json:"message,omitempty"`
	// Since when there has been an attached volume that no pod needs.
	// +optional
	UnusedSince *metav1.MicroTime `json:"unusedSince,omitempty"`
	// When people were told ahead of it.
	// +optional
	AlertedAt *metav1.MicroTime `json:"alertedAt,omitempty"`
}

// TimelineEntry is one line of what happened.
type TimelineEntry struct {
	At metav1.MicroTime `json:"at"`
	// +kubebuilder:validation:Enum=Info;Warning;Critical
	Severity string `json:"severity"`
	Reason   string `json:"reason"`
	// As that of a hold.
	// +optional
	ExactReason string `json:"exactReason,omitempty"`
	// +optional
	Message string `json:"message,omitempty"`
}

// GrantedRequest is a FencingRequest that the case has taken up.
type GrantedRequest struct {
	// UID and name of the FencingRequest.
	UID  string `json:"uid"`
	Name string `json:"name"`
	// +kubebuilder:validation:Enum=ConfirmOff;PowerOff;Release;Trust;Retire
	Action string `json:"action"`
	// Who asked.
	RequestedBy string `json:"requestedBy"`
	// Why, in their words.
	// +optional
	Reason string `json:"reason,omitempty"`
	// +optional
	NodeUID string `json:"nodeUID,omitempty"`
	// +optional
	Provider string `json:"provider,omitempty"`
	// +optional
	Force bool `json:"force,omitempty"`
	// When it was asked.
	// +optional
	RequestedAt *metav1.MicroTime `json:"requestedAt,omitempty"`
	// When it was granted.
	// +optional
	GrantedAt *metav1.MicroTime `json:"grantedAt,omitempty"`
	// The Lease's renewal time then. A later one makes it void.
	// +optional
	LeaseRenewedAt *metav1.MicroTime `json:"leaseRenewedAt,omitempty"`
	// Set once the world is not any more as the person saw it.
	// +optional
	Void bool `json:"void,omitempty"`
}
