package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Witness is what one provider has said of the machine.
type Witness struct {
	// Name of the provider in the configuration.
	// +kubebuilder:validation:MaxLength=63
	Provider string `json:"provider"`
	// Driver and normalised address. The history follows them if the provider is renamed.
	// +optional
	Path string `json:"path,omitempty"`
	// When the path first reported Off in the boot offBootID; absent once it has reported On.
	// +optional
	OffSince *metav1.MicroTime `json:"offSince,omitempty"`
	// The node's boot ID at offSince.
	// +optional
	OffBootID string `json:"offBootID,omitempty"`
	// The unbroken run of Off readings.
	// +optional
	Streak *Streak `json:"streak,omitempty"`
	// How many readings in a row had their credentials refused.
	// +optional
	Refusals int32 `json:"refusals,omitempty"`
	// Since when the provider has called the machine off although it ran; absent once it has called it on
	// again. Until then its word proves nothing.
	// +optional
	WrongSince *metav1.MicroTime `json:"wrongSince,omitempty"`
	// When the path, or another path to the same BMC, last failed or restarted; absent once it has reported On.
	// +optional
	AwayAt *metav1.MicroTime `json:"awayAt,omitempty"`
	// Since when the provider has been running without a break, as far as the present leader knows.
	// +optional
	AwakeSince *metav1.MicroTime `json:"awakeSince,omitempty"`
	// Since when the machine's chassis has said On to the present leader although the machine is certainly off.
	// +optional
	ChassisOnSince *metav1.MicroTime `json:"chassisOnSince,omitempty"`
	// That has lasted: the chassis says On for ever.
	// +optional
	ChassisOn bool `json:"chassisOn,omitempty"`
	// The first renewal of the node's Lease that was seen while the provider called the machine off.
	// +optional
	LateRenewal *metav1.MicroTime `json:"lateRenewal,omitempty"`
	// When the first reading after our newest power-off said Off.
	// +optional
	FirstOffAt *metav1.MicroTime `json:"firstOffAt,omitempty"`
	// The newest readings, the one that began the streak among them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Readings []Reading `json:"readings,omitempty"`
}

// Streak is an unbroken run of Off readings of one provider.
type Streak struct {
	Provider string `json:"provider"`
	// +kubebuilder:validation:Minimum=1
	Count int32 `json:"count"`
	// When the first answer was complete.
	First metav1.MicroTime `json:"first"`
	// When the first answer to the present leader was complete: the span is measured from there, by
	// one clock.
	// +optional
	CountedFrom *metav1.MicroTime `json:"countedFrom,omitempty"`
	// When the newest answer was asked for.
	Last metav1.MicroTime `json:"last"`
	// When the newest answer was complete.
	LastAnswered metav1.MicroTime `json:"lastAnswered"`
	// The Lease's renewal time when the run began.
	// +optional
	LeaseRenewedAt *metav1.MicroTime `json:"leaseRenewedAt,omitempty"`
	// The machine's last reset time when the run began.
	// +optional
	LastReset *metav1.MicroTime `json:"lastReset,omitempty"`
}

// Failure is why a provider could not do what it was asked to.
type Failure struct {
	// +kubebuilder:validation:Enum=Unreachable;TimedOut;Untrusted;Unauthorized;Forbidden;Busy;NotFound;Ambiguous;Malformed;WrongMachine;Misconfigured;Failed
	Kind string `json:"kind"`
	// +optional
	Message string `json:"message,omitempty"`
	// How long the provider asked to be left alone.
	// +optional
	RetryAfter *metav1.Duration `json:"retryAfter,omitempty"`
}

// Reading is one observation of the machine by one provider.
type Reading struct {
	Provider string           `json:"provider"`
	Driver   string           `json:"driver,omitempty"`
	Address  string           `json:"address,omitempty"`
	AskedAt  metav1.MicroTime `json:"askedAt"`
	// +optional
	AnsweredAt *metav1.MicroTime `json:"answeredAt,omitempty"`
	// +kubebuilder:validation:Enum=Unknown;"On";"Off";PoweringOn;PoweringOff;Suspended
	Power string `json:"power"`
	// What the machine says of itself.
	// +optional
	UUID string `json:"uuid,omitempty"`
	// +optional
	Serial string `json:"serial,omitempty"`
	// +optional
	InstanceID string `json:"instanceID,omitempty"`
	// How that compares with the Node: Unproved, Proved or Mismatch.
	// +kubebuilder:validation:Enum=Unproved;Proved;Mismatch
	Identity string `json:"identity"`
	// +optional
	IdentityReason string `json:"identityReason,omitempty"`
	// +optional
	LastReset *metav1.MicroTime `json:"lastReset,omitempty"`
	// +optional
	BootProgress string `json:"bootProgress,omitempty"`
	// +optional
	RestorePolicy string `json:"restorePolicy,omitempty"`
	// For how long the provider itself had been running.
	// +optional
	Awake *metav1.Duration `json:"awake,omitempty"`
	// Which second witness disagrees.
	// +optional
	Conflict string `json:"conflict,omitempty"`
	// All that disagrees with an Off is a chassis that says On.
	// +optional
	ChassisOn bool `json:"chassisOn,omitempty"`
	// What the driver watchdog has read; power is Unknown then.
	// +optional
	Watchdog *Watchdog `json:"watchdog,omitempty"`
	// +optional
	Failure *Failure `json:"failure,omitempty"`
	// The part of the answer that counted.
	// +optional
	Raw string `json:"raw,omitempty"`
}

// WatchdogProviders names the providers whose proof is that a boot has ended, not that the machine is off.
func (s *FencingCaseStatus) WatchdogProviders() []string {
	names := slices.Clone(s.Watchdogs)
	for _, w := range s.Witnesses {
		if slices.ContainsFunc(w.Readings, func(r Reading) bool { return r.Watchdog != nil }) {
			names = append(names, w.Provider)
		}
	}
	return names
}
