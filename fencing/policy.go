package fencing

import (
	"fmt"
	"strings"
	"time"
)

// Mode is how far nodefence may go for the nodes of a group.
type Mode uint8

// The modes. The zero value changes nothing.
const (
	// Observe: decide and report, change nothing.
	Observe Mode = iota
	// Confirm: taint the Node of a machine that is proved off. The
	// configuration's default.
	Confirm
	// Fence: also power the machine off.
	Fence
)

var modeNames = [...]string{"Observe", "Confirm", "Fence"}

// String gives the mode's name.
func (m Mode) String() string { return enumName(modeNames[:], uint8(m), "Mode") }

// MarshalText gives the mode's name.
func (m Mode) MarshalText() ([]byte, error) { return enumMarshal(modeNames[:], uint8(m), "mode") }

// UnmarshalText takes exactly the names above.
func (m *Mode) UnmarshalText(text []byte) error {
	v, err := enumParse(modeNames[:], string(text), "mode")
	*m = Mode(v)
	return err
}

// Policy is what may be done for the nodes of one group, and when. All durations
// are positive unless a field says otherwise; Validate holds the bounds.
type Policy struct {
	// Group is the group's name in the configuration, for messages.
	Group string
	// Mode is how far nodefence may go.
	Mode Mode

	// SuspectAfter is the least time that a node's Lease goes without a renewal before its
	// machine is read; it is never less than one and a half of its kubelet's renewals
	// (LeaseFacts.LateAfter). Reading early costs nothing in safety: without NotReady nothing
	// but reading happens.
	SuspectAfter time.Duration

	// Readings is how many consecutive Off readings prove Off (S1). At least 2, at
	// most MaxReadings.
	Readings int
	// Hold is how long those readings must span (S1): longer than the longest
	// Off of a power cycle.
	Hold time.Duration
	// HoldAfterPowerOff takes the place of Hold after a power-off of our own.
	HoldAfterPowerOff time.Duration
	// HoldDomain takes the place of Hold, if it is longer, where nobody is left who could show that the
	// way to the machine tells the truth: longer than BMCs need to wake up (S6).
	HoldDomain time.Duration
	// Freshness is how old the newest Off reading may be when it is used (S1).
	Freshness time.Duration
	// ReadInterval is the time between two readings of one machine. It is less
	// than Freshness, so that a proof stays fresh.
	ReadInterval time.Duration
	// ReadTimeout is the deadline of one reading.
	ReadTimeout time.Duration
	// AllowUnproved accepts a machine whose identity cannot be proved (S3). One
	// that mismatches is never accepted.
	AllowUnproved bool

	// Combine is how the words of several providers become one verdict.
	Combine Combine

	// HoldAfter is how long a verdict that permits nothing must last, on a node
	// that is not Ready, before the case is held and people are told.
	HoldAfter time.Duration
	// AlertEvery is how often a held case is announced again.
	AlertEvery time.Duration
	// AlertBeforeDetach is how long before Kubernetes detaches a volume by itself
	// people are told, where the machine is not proved off (S16); 0 for never. It is
	// less than what Kubernetes waits, so that only what is certain is told.
	AlertBeforeDetach time.Duration

	// PowerOffAfter is how long a node must have been not Ready, by our own
	// clock, before its machine is powered off (S5): time for kdump and for
	// an automatic reset. Mode Fence only.
	PowerOffAfter time.Duration
	// StartWithin is how long a machine may need from a reset until its kubelet speaks: one that is on
	// is not powered off sooner, unless it is known to hang; twice as long when it is known to have
	// been reset (S5).
	StartWithin time.Duration
	// DumpWait is how much longer a power-off waits, at most, while the machine says
	// that it writes a crash dump.
	DumpWait time.Duration
	// PowerOffTimeout is the deadline of one power-off command.
	PowerOffTimeout time.Duration
	// PowerOffRetry is how long a power-off may take to show before it is tried
	// again.
	PowerOffRetry time.Duration
	// PowerOffAttempts is how often it is tried before the case is held. At
	// least 1.
	PowerOffAttempts int

	// Recover says what becomes of a machine that we have powered off. A power-on has
	// the deadline, the patience and the attempts of a power-off.
	Recover Recover

	// TaintEffect is the effect of the taint that is set.
	TaintEffect TaintEffect
	// Fast: a node whose machine is proved off is called not Ready at once, and pods that
	// are being deleted there are deleted without a grace period.
	Fast bool
	// StableFor is how long a node must have been Ready before its taint goes
	// (S10).
	StableFor time.Duration
	// MaxWait is how long the taint may stay on a Ready node while something has
	// not left it (S10); then it goes all the same, with an alert.
	MaxWait time.Duration

	// DistrustFor is how long nothing is done about a node after a provider was wrong
	// about its machine (S11); 0 until a person says that it may be believed again.
	DistrustFor time.Duration

	// DeleteNodeAfter is how long a tainted node's machine must have been off, with
	// nothing left on it, before its Node object is deleted (S15); 0 for never.
	DeleteNodeAfter time.Duration

	// IgnoreClaims names the claimants (of Claimants) whose claims do not count.
	IgnoreClaims []string
	// HoldCordoned leaves a cordoned node alone, as if it were paused.
	HoldCordoned bool

	// WatchEvery is how often the power of a healthy node's machine is read, so that the
	// proof of its Off begins at once; 0 for not before its Lease is late.
	WatchEvery time.Duration
	// SurveyEvery is how often the machine of a healthy node is read, to know
	// before it fails whether it could be fenced (S14); 0 for never.
	SurveyEvery time.Duration
	// WarnExpiry is how long before a provider's certificate expires people are told
	// (S14); 0 for never.
	WarnExpiry time.Duration

	// Budget bounds what happens at once (S6).
	Budget Budget
}

// DefaultPolicy is the policy of a group that sets nothing. docs/configuration.md
// explains each value.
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

// Error names the field and the problem.
func (e FieldError) Error() string { return e.Field + ": " + e.Problem }

// Validate gives every value that is out of bounds. The floors are what keeps
// the rules meaningful: one reading proves nothing, and a hold shorter than a
// power cycle's Off mistakes a reboot for a failure.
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
	check(p.WatchEvery == 0 || p.WatchEvery >= time.Second && p.WatchEvery <= 5*time.Minute, "WatchEvery", "is %s, but must be 0s for never, or between 1s and 5m0s", p.WatchEvery)
	check(p.SurveyEvery == 0 || p.SurveyEvery >= time.Minute && p.SurveyEvery <= 24*time.Hour, "SurveyEvery", "is %s, but must be 0s for never, or between 1m0s and 24h0m0s", p.SurveyEvery)
	check(p.DistrustFor == 0 || p.DistrustFor >= time.Hour && p.DistrustFor <= 90*24*time.Hour, "DistrustFor", "is %s, but must be 0s for never, or between 1h0m0s and 2160h0m0s", p.DistrustFor)
	check(p.DeleteNodeAfter == 0 || p.DeleteNodeAfter >= 5*time.Minute && p.DeleteNodeAfter <= 90*24*time.Hour, "DeleteNodeAfter", "is %s, but must be 0s for never, or between 5m0s and 2160h0m0s", p.DeleteNodeAfter)
	for _, name := range p.IgnoreClaims {
		_, known := claimant(name)
		check(known, "IgnoreClaims", "contains the unknown claimant %q; valid claimants are %s", name, strings.Join(claimantNames(), ", "))
	}
	check(p.ReadInterval < p.Freshness, "ReadInterval", "is %s, but must be less than freshness (%s); otherwise a proof is stale before it is complete", p.ReadInterval, p.Freshness)
	check(p.ReadTimeout <= p.Freshness, "ReadTimeout", "is %s, but must not be longer than freshness (%s); otherwise a slow response never counts", p.ReadTimeout, p.Freshness)
	check(p.StableFor <= p.MaxWait, "StableFor", "is %s, but must not be longer than maxWait (%s)", p.StableFor, p.MaxWait)
	p.Budget.validate(check)
	return errs
}

// Recover is what becomes of a machine that nodefence has powered off, once its
// workloads have left.
type Recover uint8

// The ways to recover. The zero value leaves it to people.
const (
	// LeaveOff: the machine stays off until somebody starts it.
	LeaveOff Recover = iota
	// PowerOnAgain: nodefence starts it.
	PowerOnAgain
)

var recoverNames = [...]string{"LeaveOff", "PowerOn"}

// String gives the name.
func (r Recover) String() string { return enumName(recoverNames[:], uint8(r), "Recover") }

// MarshalText gives the name.
func (r Recover) MarshalText() ([]byte, error) {
	return enumMarshal(recoverNames[:], uint8(r), "recovery policy")
}

// UnmarshalText takes exactly the names above.
func (r *Recover) UnmarshalText(text []byte) error {
	v, err := enumParse(recoverNames[:], string(text), "recovery policy")
	*r = Recover(v)
	return err
}

// PowerOnRecord is what a case knows of its own power-ons: the same as of its
// power-offs.
type PowerOnRecord PowerOffRecord

// PowerOnResult is how a power-on command ended.
type PowerOnResult PowerOffResult

// TaintEffect is what the out-of-service taint does to pods that are not being
// deleted. What Kubernetes does about those that are, and about their volumes,
// depends on the taint's key alone.
type TaintEffect uint8

// The effects, by Kubernetes' names.
const (
	// NoExecute: every pod that does not tolerate the taint is deleted at once. The
	// configuration's default.
	NoExecute TaintEffect = iota
	// NoSchedule: the taint itself deletes nothing.
	NoSchedule
)

var effectNames = [...]string{"NoExecute", "NoSchedule"}

// String gives the effect's name.
func (e TaintEffect) String() string { return enumName(effectNames[:], uint8(e), "TaintEffect") }

// MarshalText gives the effect's name.
func (e TaintEffect) MarshalText() ([]byte, error) {
	return enumMarshal(effectNames[:], uint8(e), "taint effect")
}

// UnmarshalText takes exactly the names above.
func (e *TaintEffect) UnmarshalText(text []byte) error {
	v, err := enumParse(effectNames[:], string(text), "taint effect")
	*e = TaintEffect(v)
	return err
}

// TaintEffect is the effect of the case's taint; before one is intended, that of the
// policy. A change of the configuration does not change a taint that is there.
func (c Case) TaintEffect(p Policy) TaintEffect {
	if c.Taint.IntendedAt.IsZero() && c.Taint.AppliedAt.IsZero() {
		return p.TaintEffect
	}
	return c.Taint.Effect
}
