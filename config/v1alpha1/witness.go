package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Witness is one provider's reading history for the machine.
type Witness struct {
	// Name of the provider in the configuration.
	// +kubebuilder:validation:MaxLength=63
	Provider string `json:"provider"`
	// Management path: the driver and the normalised address. The history follows the path if the provider is renamed.
	// +optional
	Path string `json:"path,omitempty"`
	// When the path first reported Off during the boot offBootID. Cleared when the path reports On.
	// +optional
	OffSince *metav1.MicroTime `json:"offSince,omitempty"`
	// The node's boot ID at offSince.
	// +optional
	OffBootID string `json:"offBootID,omitempty"`
	// Current series of consecutive Off readings.
	// +optional
	Streak *Streak `json:"streak,omitempty"`
	// Number of consecutive readings for which the provider rejected the credentials.
	// +optional
	Refusals int32 `json:"refusals,omitempty"`
	// When the path was contradicted by reporting a running machine as off. Its Off readings prove nothing until it
	// reports On again, which clears this field.
	// +optional
	WrongSince *metav1.MicroTime `json:"wrongSince,omitempty"`
	// When the path, or another path to the same BMC, last failed or restarted. Cleared when the path reports On.
	// +optional
	AwayAt *metav1.MicroTime `json:"awayAt,omitempty"`
	// When the first of the latest failed requests was sent, while nodefence is retrying them.
	// +optional
	RetrySince *metav1.MicroTime `json:"retrySince,omitempty"`
	// When the path must have responded for those failures to be excused.
	// +optional
	RetryUntil *metav1.MicroTime `json:"retryUntil,omitempty"`
	// Time since which the provider has been running continuously, as far as the current leader knows.
	// +optional
	AwakeSince *metav1.MicroTime `json:"awakeSince,omitempty"`
	// Renewal time of the node's Lease when the BMC last reported Off under a power watch that would have shown its restart.
	// +optional
	WatchedRenewal *metav1.MicroTime `json:"watchedRenewal,omitempty"`
	// Time since which the current leader has seen the chassis report On while the machine is certainly off.
	// +optional
	ChassisOnSince *metav1.MicroTime `json:"chassisOnSince,omitempty"`
	// True once that has lasted long enough to conclude that the chassis always reports On.
	// +optional
	ChassisOn bool `json:"chassisOn,omitempty"`
	// True if the chassis last reported On, so that it must confirm an Off.
	// +optional
	ChassisPowered bool `json:"chassisPowered,omitempty"`
	// When an Off reading first had a conflict. Cleared when the source of the conflict agrees with an Off.
	// +optional
	ConflictSince *metav1.MicroTime `json:"conflictSince,omitempty"`
	// A reset time that first appeared after failed readings, so that it may only date a restart of the provider.
	// +optional
	DoubtfulReset *metav1.MicroTime `json:"doubtfulReset,omitempty"`
	// First renewal of the node's Lease that nodefence saw while the provider reported the machine as off.
	// +optional
	LateRenewal *metav1.MicroTime `json:"lateRenewal,omitempty"`
	// Time of the first Off reading after nodefence's latest power-off.
	// +optional
	FirstOffAt *metav1.MicroTime `json:"firstOffAt,omitempty"`
	// Latest readings, including the reading that started the streak.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Readings []Reading `json:"readings,omitempty"`
}

// Streak is a series of consecutive Off readings from one provider.
type Streak struct {
	// Name of the provider in the configuration.
	Provider string `json:"provider"`
	// Number of readings in the series.
	// +kubebuilder:validation:Minimum=1
	Count int32 `json:"count"`
	// When the first response arrived.
	First metav1.MicroTime `json:"first"`
	// When the current leader received its first response. The proof window is measured from this time, so that only one
	// clock is involved.
	// +optional
	CountedFrom *metav1.MicroTime `json:"countedFrom,omitempty"`
	// When the latest query was sent.
	Last metav1.MicroTime `json:"last"`
	// When the latest response arrived.
	LastAnswered metav1.MicroTime `json:"lastAnswered"`
	// Renewal time of the node's Lease when the series began.
	// +optional
	LeaseRenewedAt *metav1.MicroTime `json:"leaseRenewedAt,omitempty"`
	// The machine's last reset time when the series began.
	// +optional
	LastReset *metav1.MicroTime `json:"lastReset,omitempty"`
}

// Failure describes why a request to a provider failed.
type Failure struct {
	// Category of the failure.
	// +kubebuilder:validation:Enum=Unreachable;TimedOut;Untrusted;Unauthorized;Forbidden;Busy;NotFound;Ambiguous;Malformed;WrongMachine;Misconfigured;Failed
	Kind string `json:"kind"`
	// Human-readable error.
	// +optional
	Message string `json:"message,omitempty"`
	// How long the provider asked nodefence to wait before retrying.
	// +optional
	RetryAfter *metav1.Duration `json:"retryAfter,omitempty"`
	// True if the request was rejected by a rate limit, which does not suggest that the provider has restarted.
	// +optional
	Throttled bool `json:"throttled,omitempty"`
	// True if the host refused the connection.
	// +optional
	PortClosed bool `json:"portClosed,omitempty"`
	// True if a hypervisor host is out of contact.
	// +optional
	HostLost bool `json:"hostLost,omitempty"`
	// True if the platform should restart the machine.
	// +optional
	RestartExpected bool `json:"restartExpected,omitempty"`
}

// Reading is the result of querying one provider once about the machine.
type Reading struct {
	// Name of the provider in the configuration.
	Provider string `json:"provider"`
	// Driver of the provider.
	Driver string `json:"driver,omitempty"`
	// Address that was queried.
	Address string `json:"address,omitempty"`
	// When the query was sent.
	AskedAt metav1.MicroTime `json:"askedAt"`
	// When the response arrived.
	// +optional
	AnsweredAt *metav1.MicroTime `json:"answeredAt,omitempty"`
	// Reported power state.
	// +kubebuilder:validation:Enum=Unknown;"On";"Off";PoweringOn;PoweringOff;Suspended
	Power string `json:"power"`
	// UUID that the machine reported.
	// +optional
	UUID string `json:"uuid,omitempty"`
	// Serial number that the machine reported.
	// +optional
	Serial string `json:"serial,omitempty"`
	// Instance ID that the machine reported.
	// +optional
	InstanceID string `json:"instanceID,omitempty"`
	// Whether those identifiers match the Node: Unproved, Proved or Mismatch.
	// +kubebuilder:validation:Enum=Unproved;Proved;Mismatch
	Identity string `json:"identity"`
	// Explanation of the identity result.
	// +optional
	IdentityReason string `json:"identityReason,omitempty"`
	// Reported time of the machine's last reset.
	// +optional
	LastReset *metav1.MicroTime `json:"lastReset,omitempty"`
	// Reported boot progress.
	// +optional
	BootProgress string `json:"bootProgress,omitempty"`
	// What the machine does when power is restored.
	// +optional
	RestorePolicy string `json:"restorePolicy,omitempty"`
	// Uptime of the provider itself.
	// +optional
	Awake *metav1.Duration `json:"awake,omitempty"`
	// Describes a second source, such as the chassis power state, that disagrees with the reported power state.
	// +optional
	Conflict string `json:"conflict,omitempty"`
	// True if the only conflict with an Off reading is a chassis that reports On.
	// +optional
	ChassisOn bool `json:"chassisOn,omitempty"`
	// True if an Off reading was not compared with the chassis.
	// +optional
	ChassisUnread bool `json:"chassisUnread,omitempty"`
	// True if the system and its chassis both have power.
	// +optional
	ChassisPowered bool `json:"chassisPowered,omitempty"`
	// True if the provider updates lastReset only late in a boot.
	// +optional
	ResetLags bool `json:"resetLags,omitempty"`
	// True if HA protects the machine, and its cluster has lost a host.
	// +optional
	HostFailover bool `json:"hostFailover,omitempty"`
	// The disks that a power-off would erase. nodefence does not power off such a machine.
	// +optional
	LocalDisks string `json:"localDisks,omitempty"`
	// What the watchdog driver read. If this is set, power is Unknown.
	// +optional
	Watchdog *Watchdog `json:"watchdog,omitempty"`
	// Why the query failed. Absent if it succeeded.
	// +optional
	Failure *Failure `json:"failure,omitempty"`
	// Relevant part of the provider's response.
	// +optional
	Raw string `json:"raw,omitempty"`
}

// WatchdogProviders returns the providers that prove that a boot has ended, not that the machine is
// off.
func (s *FencingCaseStatus) WatchdogProviders() []string {
	names := slices.Clone(s.Watchdogs)
	for _, w := range s.Witnesses {
		if slices.ContainsFunc(w.Readings, func(r Reading) bool { return r.Watchdog != nil }) {
			names = append(names, w.Provider)
		}
	}
	return names
}
