package fencing

import "time"

// Mode limits what nodefence may do to the nodes of a group.
type Mode uint8

// The modes. The zero value changes nothing.
const (
	// Observe only reports decisions.
	Observe Mode = iota
	// Confirm taints the Node of a machine that is proved off. It is the configuration's default.
	Confirm
	// Fence also powers the machine off.
	Fence
)

var modeNames = [...]string{"Observe", "Confirm", "Fence"}

// String returns the mode's name.
func (m Mode) String() string { return enumName(modeNames[:], uint8(m), "Mode") }

// Policy says what may be done to the nodes of one group, and when. Validate enforces the bounds of
// its fields.
type Policy struct {
	// Group is the group's name in the configuration, for messages.
	Group string `json:"Group"`
	Mode  Mode   `json:"Mode"`

	// SuspectAfter is how long a Lease must go without a renewal before the machine is read (see
	// LeaseFacts.LateAfter). Reading early is safe, because a taint or power-off also requires
	// NotReady.
	SuspectAfter time.Duration `json:"SuspectAfter"`

	// Readings is how many consecutive Off readings a proof needs (S1), from 2 to MaxReadings.
	Readings int `json:"Readings"`
	// Hold is the proof window that those readings must span (S1). It must exceed the Off phase of
	// a power cycle.
	Hold time.Duration `json:"Hold"`
	// HoldAfterPowerOff replaces Hold after nodefence's own power-off.
	HoldAfterPowerOff time.Duration `json:"HoldAfterPowerOff"`
	// HoldDomain replaces Hold, if it is longer, when the management path cannot be verified. It
	// must exceed the time that a restarted BMC needs to learn the power state (S6).
	HoldDomain time.Duration `json:"HoldDomain"`
	// Freshness is the maximum age of the newest Off reading when the proof is used (S1).
	Freshness time.Duration `json:"Freshness"`
	// ReadInterval is the time between readings of a machine. It is less than Freshness, so that a
	// proof stays fresh.
	ReadInterval time.Duration `json:"ReadInterval"`
	// ReadTimeout is the deadline of one reading.
	ReadTimeout time.Duration `json:"ReadTimeout"`
	// AllowUnproved accepts a machine whose identity cannot be proved (S3). A mismatch is never
	// accepted.
	AllowUnproved bool `json:"AllowUnproved"`

	// StorageFence names the NetworkFenceClasses through which a node is cut off from its storage if no provider can
	// report on its machine (S19). It is empty by default.
	StorageFence []string `json:"StorageFence,omitempty"`

	// Combine says how the readings of several providers become one verdict.
	Combine Combine `json:"Combine"`

	// HoldAfter is how long a verdict that permits no action must last on a NotReady node before
	// the case is held.
	HoldAfter time.Duration `json:"HoldAfter"`
	// AlertEvery is how often a held case is announced again.
	AlertEvery time.Duration `json:"AlertEvery"`
	// AlertBeforeDetach is how long before Kubernetes force-detaches a volume to alert, unless the
	// machine is proved off (S16); 0 for never. It is less than Kubernetes' wait, so that no alert
	// rests on an estimate.
	AlertBeforeDetach time.Duration `json:"AlertBeforeDetach"`

	// PowerOffAfter is how long a node must be NotReady, by the controller's clock, before mode
	// Fence powers it off (S5). It leaves time for kdump and for an automatic reset.
	PowerOffAfter time.Duration `json:"PowerOffAfter"`
	// StartWithin is how long a machine may need from a reset to its first heartbeat. A running
	// machine is not powered off sooner (S5). See BootWait.
	StartWithin time.Duration `json:"StartWithin"`
	// PowerOffWhenSilent skips PowerOffAfter and StartWithin if the kubelet's port has gone silent (S5).
	PowerOffWhenSilent bool `json:"PowerOffWhenSilent,omitzero"`
	// PowerOffWhenBroken permits powering off a lone node that sends heartbeats but stays NotReady (S5).
	PowerOffWhenBroken bool `json:"PowerOffWhenBroken,omitzero"`
	// PowerOffWhenDegraded extends that to a Ready node that cannot stop a stateful pod under nodefence's own cordon.
	PowerOffWhenDegraded bool `json:"PowerOffWhenDegraded,omitzero"`
	// DumpWait is the longest that a crash dump can delay a power-off.
	DumpWait time.Duration `json:"DumpWait"`
	// PowerOffTimeout is the deadline of one power-off command.
	PowerOffTimeout time.Duration `json:"PowerOffTimeout"`
	// PowerOffRetry is how long to wait for a power-off to take effect before retrying.
	PowerOffRetry time.Duration `json:"PowerOffRetry"`
	// PowerOffAttempts is how many attempts are made per provider, at least 1.
	PowerOffAttempts int `json:"PowerOffAttempts"`

	// Recover says whether to restart a machine that nodefence powered off. A power-on uses the
	// timeout, retry interval and attempts of a power-off.
	Recover Recover `json:"Recover"`

	TaintEffect TaintEffect `json:"TaintEffect"`
	// Fast marks a node NotReady as soon as its machine is proved off, and force-deletes its
	// stateful and terminating pods.
	Fast bool `json:"Fast"`
	// Finalizer delays the deletion of a failed Node until its volumes have detached (S15).
	Finalizer bool `json:"Finalizer,omitzero"`
	// StableFor is how long a node must be back before its taint is removed (S10).
	StableFor time.Duration `json:"StableFor"`
	// MaxWait is how long the taint may stay on a node that is back (S10). Then it is removed
	// anyway, with an alert.
	MaxWait time.Duration `json:"MaxWait"`

	// DistrustFor is how long a case stays Distrusted (S11); 0 for until an operator restores
	// trust.
	DistrustFor time.Duration `json:"DistrustFor"`

	// DeleteNodeAfter is how long after its workloads have left the Node of a machine that is off
	// is deleted (S15); 0 for never.
	DeleteNodeAfter time.Duration `json:"DeleteNodeAfter"`

	// IgnoreClaims names the entries of Claimants whose claims are ignored.
	IgnoreClaims []string `json:"IgnoreClaims"`
	// ClaimTimeout is how long a claim may delay the taint of a machine that is proved off; 0 for indefinitely.
	ClaimTimeout time.Duration `json:"ClaimTimeout"`
	// HoldCordoned treats a cordoned node as paused.
	HoldCordoned bool `json:"HoldCordoned"`

	// WatchEvery is the interval of the power watch, which reads healthy machines to start a proof
	// early; 0 for never.
	WatchEvery time.Duration `json:"WatchEvery"`
	// SurveyEvery is the interval of the periodic check that a healthy node could be fenced (S14);
	// 0 for never.
	SurveyEvery time.Duration `json:"SurveyEvery"`
	// WarnExpiry is how long before a provider's certificate expires to warn (S14); 0 for never.
	WarnExpiry time.Duration `json:"WarnExpiry"`

	Budget Budget `json:"Budget"`
}

// Recover says what happens to a machine that nodefence powered off, once its workloads have left.
type Recover uint8

// The recovery policies.
const (
	// LeaveOff leaves the machine for an operator to start.
	LeaveOff Recover = iota
	// PowerOnAgain makes nodefence start the machine.
	PowerOnAgain
)

var recoverNames = [...]string{"LeaveOff", "PowerOn"}

// String returns the policy's name.
func (r Recover) String() string { return enumName(recoverNames[:], uint8(r), "Recover") }

// TaintEffect is the effect of the out-of-service taint. It matters only for pods that are not
// terminating: Kubernetes handles terminating pods and their volumes by the taint's key alone.
type TaintEffect uint8

// The effects, named as in Kubernetes.
const (
	// NoExecute evicts every pod that does not tolerate the taint. It is the configuration's
	// default.
	NoExecute TaintEffect = iota
	// NoSchedule evicts nothing.
	NoSchedule
)

var effectNames = [...]string{"NoExecute", "NoSchedule"}

// String returns the effect's name.
func (e TaintEffect) String() string { return enumName(effectNames[:], uint8(e), "TaintEffect") }

// Combine says how the verdicts of a node's providers are merged. In every mode, providers that
// disagree prove nothing.
type Combine uint8

// The modes, which are equivalent for a single provider. The zero value is the strictest.
const (
	// CombineAll requires every provider to prove Off.
	CombineAll Combine = iota
	// CombineAny requires one provider to prove Off, and no other to disagree.
	CombineAny
	// CombineLevels uses the first provider that is conclusive, and queries the next only if those
	// before it are not.
	CombineLevels
)

var combineNames = [...]string{"All", "Any", "Levels"}

// String returns the mode's name.
func (c Combine) String() string { return enumName(combineNames[:], uint8(c), "Combine") }

// Budget limits how many running machines nodefence may power off (S6). It is the same for all
// groups. It does not limit taints, because tainting the node of a machine that is off costs no
// capacity.
type Budget struct {
	// MaxConcurrent is how many cases may be in action concurrently (see Case.InAction), at least
	// 1.
	MaxConcurrent int `json:"MaxConcurrent"`
	// MaxUnhealthy is how many nodes may be unresponsive or powered off by nodefence. Above it, a
	// common cause is suspected and no machine is powered off. It is a percentage if
	// MaxUnhealthyPercent is set.
	MaxUnhealthy        int          `json:"MaxUnhealthy"`
	MaxUnhealthyPercent bool         `json:"MaxUnhealthyPercent"`
	PerDomain           DomainBudget `json:"PerDomain"`
	// Cooldown is how long power-offs stay blocked after a storm, because nodes look healthy at
	// times on a flapping network.
	Cooldown time.Duration `json:"Cooldown"`
}

// DomainBudget applies the limits to each failure domain: the nodes that share a label value, and
// so a switch, a power feed or a building. Nodes without the label are in no domain, because
// nothing shows that they share anything. Only the cluster's limits apply to them.
type DomainBudget struct {
	// Label is the label's key.
	Label string `json:"Label"`
	// MaxConcurrent is how many cases may be in action concurrently in one domain; 0 for the
	// cluster's limit.
	MaxConcurrent int `json:"MaxConcurrent"`
	// MaxUnhealthy is how many of a domain's nodes may be unresponsive. It is a percentage if
	// MaxUnhealthyPercent is set.
	MaxUnhealthy        int  `json:"MaxUnhealthy"`
	MaxUnhealthyPercent bool `json:"MaxUnhealthyPercent"`
}

// These return the proof windows (S1). Their fields are named after configuration keys, but elsewhere a hold is a blocked case.

func (p Policy) window() time.Duration              { return p.Hold }
func (p Policy) longWindow() time.Duration          { return p.HoldDomain }
func (p Policy) windowAfterPowerOff() time.Duration { return p.HoldAfterPowerOff }
