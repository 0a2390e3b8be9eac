package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// FencingMachine is what nodefence knows of the machine of one Node, whose name it
// has: by which identifiers it is known again, and whether it could be fenced if the
// node failed now. It is written by nodefence alone, and only when something changes.
// Deleting it is how a person says that the machine, or a part of it, was replaced:
// nodefence then learns anew.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,shortName=fmachine,categories=nodefence
// +kubebuilder:metadata:annotations="helm.sh/resource-policy=keep"
// +kubebuilder:printcolumn:name="Fenceable",type=string,JSONPath=`.status.conditions[?(@.type=="Fenceable")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Fenceable")].reason`
// +kubebuilder:printcolumn:name="Since",type=date,JSONPath=`.status.conditions[?(@.type=="Fenceable")].lastTransitionTime`
// +kubebuilder:printcolumn:name="Group",type=string,JSONPath=`.status.group`
// +kubebuilder:printcolumn:name="Mode",type=string,JSONPath=`.status.mode`
// +kubebuilder:printcolumn:name="Why",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Fenceable")].message`
// +kubebuilder:printcolumn:name="Address",type=string,priority=1,JSONPath=`.status.providers[0].address`
// +kubebuilder:printcolumn:name="Restore",type=string,priority=1,JSONPath=`.status.providers[0].restorePolicy`
// +kubebuilder:printcolumn:name="Watchdog",type=string,priority=1,JSONPath=`.status.watchdog`
type FencingMachine struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// What is known of the machine.
	// +optional
	Status FencingMachineStatus `json:"status,omitempty"`
}

// FencingMachineList is a list of machines.
//
// +kubebuilder:object:root=true
type FencingMachineList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []FencingMachine `json:"items"`
}

// FencingMachineStatus is what is known of a machine.
type FencingMachineStatus struct {
	// UID of the Node. What was learned of another Node of the same name does not count.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	NodeUID string `json:"nodeUID,omitempty"`
	// Group of the configuration that the node belongs to.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Group string `json:"group,omitempty"`
	// What the group's mode permits.
	// +optional
	// +kubebuilder:validation:Enum=Observe;Confirm;Fence
	Mode string `json:"mode,omitempty"`
	// Whether the machine's watchdog covers it: with which bound, or why not. Absent where the group has no such provider.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Watchdog string `json:"watchdog,omitempty"`
	// What is known by each provider.
	// +optional
	// +listType=map
	// +listMapKey=provider
	// +kubebuilder:validation:MaxItems=8
	Providers []MachineProvider `json:"providers,omitempty"`
	// Fenceable: the machine could be fenced if its node failed now.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// MachineProvider is what is known of a machine by one provider.
type MachineProvider struct {
	// Name of the provider in the configuration.
	// +kubebuilder:validation:MaxLength=63
	Provider string `json:"provider"`
	// Where the machine was asked last.
	// +kubebuilder:validation:MaxLength=2048
	Address string `json:"address"`
	// Driver and normalised address. The record follows them if the provider is renamed.
	// +optional
	// +kubebuilder:validation:MaxLength=2200
	Path string `json:"path,omitempty"`
	// What the machine told of itself while it was proved to be the Node's.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	UUID string `json:"uuid,omitempty"`
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Serial string `json:"serial,omitempty"`
	// +optional
	// +kubebuilder:validation:MaxLength=128
	InstanceID string `json:"instanceID,omitempty"`
	// Since when all of these have been known.
	// +optional
	LearnedAt *metav1.Time `json:"learnedAt,omitempty"`
	// When the machine was last proved to be the Node's, as of the newest change of
	// this object: it is not written anew while all stays as it is.
	// +optional
	ProvedAt *metav1.Time `json:"provedAt,omitempty"`
	// Since when the provider has called the machine off although it ran; absent once it has called it on
	// again. Until then its word proves nothing.
	// +optional
	WrongSince *metav1.Time `json:"wrongSince,omitempty"`
	// Since when the machine's chassis has been known to say On whatever the machine does: it did so while the
	// machine was certainly off. Its On is no doubt about an Off any more.
	// +optional
	ChassisOnSince *metav1.Time `json:"chassisOnSince,omitempty"`
	// Systems at the same address that are other machines, as far as they could be read: one that cannot be read later
	// is not taken for this machine.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=256
	Strangers []string `json:"strangers,omitempty"`
	// What the provider has told of the machine's restarts.
	// +optional
	Restarts *MachineRestarts `json:"restarts,omitempty"`
	// What the machine does when power returns; absent when the provider does not say.
	// +optional
	// +kubebuilder:validation:Enum=AlwaysOff;AlwaysOn;LastState
	RestorePolicy string `json:"restorePolicy,omitempty"`
	// Whether the account may power the machine off; absent when it need not, or the
	// provider does not say.
	// +optional
	// +kubebuilder:validation:Enum=Permitted;Denied
	PowerOff string `json:"powerOff,omitempty"`
	// When the first certificate expires that the trust in the provider rests on.
	// +optional
	TrustedUntil *metav1.Time `json:"trustedUntil,omitempty"`
}

// MachineRestarts is what a provider tells of a machine's restarts: by that one that hangs is told from one
// that starts.
type MachineRestarts struct {
	// The Node's boot in which it was asked last.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	BootID string `json:"bootID,omitempty"`
	// The last reset that it told of in that boot, by its own clock.
	// +optional
	LastReset *metav1.MicroTime `json:"lastReset,omitempty"`
	// It was seen to tell of a restart.
	// +optional
	Told bool `json:"told,omitempty"`
	// The time that it tells changes without a restart, too, so that it proves nothing.
	// +optional
	Unsteady bool `json:"unsteady,omitempty"`
	// The longest that a start was seen to take, from the reset until the Node was back.
	// +optional
	Longest *metav1.Duration `json:"longest,omitempty"`
}

// Learned gives the identifiers that were learned.
func (p MachineProvider) Learned() fencing.Identity {
	return fencing.Identity{UUID: p.UUID, Serial: p.Serial, InstanceID: p.InstanceID}
}

// Provider gives what is known by a provider, or the zero value.
func (s *FencingMachineStatus) Provider(name string) MachineProvider {
	for _, p := range s.Providers {
		if p.Provider == name {
			return p
		}
	}
	return MachineProvider{}
}

// ForSource returns what is known by the source's provider, or by the same path under another name, or the zero value.
func (s *FencingMachineStatus) ForSource(source fencing.Source) MachineProvider {
	for _, p := range s.Providers {
		if p.Path != "" && p.Path == source.Path {
			return p
		}
	}
	return s.Provider(source.Provider)
}
