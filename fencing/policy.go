package fencing

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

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

// MarshalText returns the mode's name.
func (m Mode) MarshalText() ([]byte, error) { return enumMarshal(modeNames[:], uint8(m), "mode") }

// UnmarshalText accepts exactly the names that String returns.
func (m *Mode) UnmarshalText(text []byte) error {
	v, err := enumParse(modeNames[:], string(text), "mode")
	*m = Mode(v)
	return err
}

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
	// terminating pods.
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

// DefaultPolicy returns the policy of a group that sets nothing. docs/configuration.md explains
// each value.
func DefaultPolicy() Policy {
	return Policy{
		Mode:              Confirm,
		Combine:           CombineLevels,
		Readings:          3,
		Hold:              30 * time.Second,
		HoldAfterPowerOff: 10 * time.Second,
		HoldDomain:        2 * time.Minute,
		Freshness:         10 * time.Second,
		ReadInterval:      5 * time.Second,
		ReadTimeout:       8 * time.Second,
		HoldAfter:         15 * time.Second,
		AlertEvery:        5 * time.Minute,
		ClaimTimeout:      10 * time.Minute,
		AlertBeforeDetach: 2 * time.Minute,
		PowerOffAfter:     60 * time.Second,
		StartWithin:       5 * time.Minute,
		DumpWait:          10 * time.Minute,
		PowerOffTimeout:   15 * time.Second,
		PowerOffRetry:     30 * time.Second,
		PowerOffAttempts:  3,
		StableFor:         30 * time.Second,
		MaxWait:           5 * time.Minute,
		SurveyEvery:       15 * time.Minute,
		WarnExpiry:        14 * 24 * time.Hour,
		Budget:            defaultBudget(),
	}
}

// FieldError is a value of a policy that is out of bounds.
type FieldError struct {
	// Field is the Policy field's name.
	Field string
	// Problem says what is wrong and what is allowed.
	Problem string
}

// Error returns the field's name and the problem.
func (e FieldError) Error() string { return e.Field + ": " + e.Problem }

// Validate returns an error for each value that is out of bounds. The minimums protect the safety
// rules: one reading proves nothing, and too short a proof window mistakes a reboot for a failure.
func (p Policy) Validate() []FieldError {
	var errs []FieldError
	check := func(ok bool, field, format string, args ...any) {
		if !ok {
			errs = append(errs, FieldError{field, fmt.Sprintf(format, args...)})
		}
	}
	check(int(p.Mode) < len(modeNames), "Mode", "must be one of %q", modeNames)
	check(int(p.Combine) < len(combineNames), "Combine", "must be one of %q", combineNames)
	check(int(p.Recover) < len(recoverNames), "Recover", "must be one of %q", recoverNames)
	check(int(p.TaintEffect) < len(effectNames), "TaintEffect", "must be one of %q", effectNames)
	check(p.Readings >= 2 && p.Readings <= MaxReadings, "Readings", "is %d, but a proof needs at least 2 readings, and at most %d are kept", p.Readings, MaxReadings)
	check(p.PowerOffAttempts >= 1, "PowerOffAttempts", "is %d, but must be at least 1", p.PowerOffAttempts)
	for _, d := range []struct {
		field string
		value time.Duration
		least time.Duration
		most  time.Duration
	}{
		{"SuspectAfter", p.SuspectAfter, 0, time.Hour},
		{"Hold", p.Hold, time.Second, time.Hour},
		{"HoldAfterPowerOff", p.HoldAfterPowerOff, time.Second, time.Hour},
		{"HoldDomain", p.HoldDomain, 0, time.Hour},
		{"Freshness", p.Freshness, time.Second, time.Minute},
		{"ReadInterval", p.ReadInterval, 100 * time.Millisecond, time.Minute},
		{"ReadTimeout", p.ReadTimeout, 100 * time.Millisecond, time.Minute},
		{"HoldAfter", p.HoldAfter, 0, time.Hour},
		{"AlertEvery", p.AlertEvery, time.Second, 24 * time.Hour},
		{"AlertBeforeDetach", p.AlertBeforeDetach, 0, 5 * time.Minute},
		{"PowerOffAfter", p.PowerOffAfter, 0, time.Hour},
		{"StartWithin", p.StartWithin, 0, time.Hour},
		{"DumpWait", p.DumpWait, 0, 24 * time.Hour},
		{"PowerOffTimeout", p.PowerOffTimeout, 100 * time.Millisecond, 5 * time.Minute},
		{"PowerOffRetry", p.PowerOffRetry, time.Second, time.Hour},
		{"StableFor", p.StableFor, 0, time.Hour},
		{"MaxWait", p.MaxWait, time.Second, 24 * time.Hour},
		{"WarnExpiry", p.WarnExpiry, 0, 365 * 24 * time.Hour},
	} {
		check(d.value >= d.least && d.value <= d.most, d.field, "is %s, but must be between %s and %s", d.value, d.least, d.most)
	}
	check(p.WatchEvery == 0 || (p.WatchEvery >= time.Second && p.WatchEvery <= 5*time.Minute), "WatchEvery", "is %s, but must be 0s for never, or between 1s and 5m0s", p.WatchEvery)
	check(p.SurveyEvery == 0 || (p.SurveyEvery >= time.Minute && p.SurveyEvery <= 24*time.Hour), "SurveyEvery", "is %s, but must be 0s for never, or between 1m0s and 24h0m0s", p.SurveyEvery)
	check(p.DistrustFor == 0 || (p.DistrustFor >= time.Hour && p.DistrustFor <= 90*24*time.Hour), "DistrustFor", "is %s, but must be 0s for never, or between 1h0m0s and 2160h0m0s", p.DistrustFor)
	check(p.DeleteNodeAfter == 0 || (p.DeleteNodeAfter >= 5*time.Minute && p.DeleteNodeAfter <= 90*24*time.Hour), "DeleteNodeAfter", "is %s, but must be 0s for never, or between 5m0s and 2160h0m0s", p.DeleteNodeAfter)
	check(p.ClaimTimeout == 0 || (p.ClaimTimeout >= time.Minute && p.ClaimTimeout <= 24*time.Hour), "ClaimTimeout", "is %s, but must be 0s for never, or between 1m0s and 24h0m0s", p.ClaimTimeout)
	for _, name := range p.IgnoreClaims {
		_, known := claimant(name)
		check(known, "IgnoreClaims", "contains the unknown claimant %q; valid claimants are %s", name, strings.Join(claimantNames(), ", "))
	}
	for i, class := range p.StorageFence {
		check(class != "" && len(class) <= 253 && !strings.ContainsAny(class, "/% ") && !slices.Contains(p.StorageFence[:i], class),
			"StorageFence", "contains %q, but must list the names of NetworkFenceClasses, each once", class)
	}
	check(len(p.StorageFence) <= maxStorageClasses, "StorageFence", "has %d classes, but at most %d are allowed", len(p.StorageFence), maxStorageClasses)
	check(len(p.StorageFence) == 0 || p.SurveyEvery > 0, "StorageFence", "needs the periodic check, which learns the nodes' addresses, but survey.every is 0s")
	check(!p.PowerOffWhenSilent || p.SurveyEvery > 0, "PowerOffWhenSilent", "needs the periodic check, which verifies the kubelets' ports, but survey.every is 0s")
	check(p.ReadInterval < p.Freshness, "ReadInterval", "is %s, but must be less than freshness (%s); otherwise a proof is stale before it is complete", p.ReadInterval, p.Freshness)
	check(p.ReadTimeout <= p.Freshness, "ReadTimeout", "is %s, but must not be longer than freshness (%s); otherwise a slow response never counts", p.ReadTimeout, p.Freshness)
	check(p.StableFor <= p.MaxWait, "StableFor", "is %s, but must not be longer than maxWait (%s)", p.StableFor, p.MaxWait)
	p.Budget.validate(check)
	return errs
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

// MarshalText returns the policy's name.
func (r Recover) MarshalText() ([]byte, error) {
	return enumMarshal(recoverNames[:], uint8(r), "recovery policy")
}

// UnmarshalText accepts exactly the names that String returns.
func (r *Recover) UnmarshalText(text []byte) error {
	v, err := enumParse(recoverNames[:], string(text), "recovery policy")
	*r = Recover(v)
	return err
}

// PowerOnRecord describes the case's latest power-on.
type PowerOnRecord PowerOffRecord

// PowerOnResult is the outcome of a power-on command.
type PowerOnResult PowerOffResult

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

// MarshalText returns the effect's name.
func (e TaintEffect) MarshalText() ([]byte, error) {
	return enumMarshal(effectNames[:], uint8(e), "taint effect")
}

// UnmarshalText accepts exactly the names that String returns.
func (e *TaintEffect) UnmarshalText(text []byte) error {
	v, err := enumParse(effectNames[:], string(text), "taint effect")
	*e = TaintEffect(v)
	return err
}

// TaintEffect returns the effect of the case's taint, or the policy's if no taint is intended yet.
// A change of configuration does not affect an existing taint.
func (c Case) TaintEffect(p Policy) TaintEffect {
	if c.Taint.IntendedAt.IsZero() && c.Taint.AppliedAt.IsZero() {
		return p.TaintEffect
	}
	return c.Taint.Effect
}
