package fencing

import (
	"fmt"
	"time"
)

// Readiness is whether a healthy node's machine could be fenced if it failed now.
type Readiness struct {
	// Reason is empty when it could, and nothing is to be said.
	Reason Reason
	// Message says what stands in the way.
	Message string
	// Warning is set when nothing stands in the way yet.
	Warning bool
}

// Ready tells whether the machine could be fenced.
func (r Readiness) Ready() bool { return r.Reason == "" || r.Warning }

// Worse gives the one that people should know of first: r, unless the other one
// stands in the way and r does not.
func (r Readiness) Worse(other Readiness) Readiness {
	if r.Reason == "" || r.Warning && !other.Ready() {
		return other
	}
	return r
}

// JudgeReadiness is JudgeNodeReadiness for a caller that does not know the Node and its Lease.
func JudgeReadiness(p Policy, s Source, r Reading, a Access) Readiness {
	return JudgeNodeReadiness(p, s, r, a, NodeFacts{}, LeaseFacts{})
}

// JudgeNodeReadiness reports, from one reading of a healthy node's machine, whether the source could prove a failure that
// happened now (S14). It applies the same tests as a case does. The zero Reading stands for none, and the source says why.
func JudgeNodeReadiness(p Policy, s Source, r Reading, a Access, n NodeFacts, l LeaseFacts) Readiness {
	if s.Unaddressed != "" {
		return Readiness{Reason: ReasonUnaddressed, Message: s.Unaddressed}
	}
	return s.proves().rules().readiness(p, s, s.evidence(r, nil), a, &Observation{Node: n, Lease: l})
}

// powerReadiness judges a source that reads the power state. If it reports Off or Suspended, it is wrong or leads to
// another machine.
func powerReadiness(p Policy, s Source, e Evidence, a Access, _ *Observation) Readiness {
	for _, doubt := range []func(Policy, Source, Evidence) (Verdict, bool){doubtFailure, doubtIdentity, doubtConflict} {
		if v, found := doubt(p, s, e); found {
			return Readiness{Reason: v.Reason, Message: v.Message}
		}
	}
	if e.Power == Off || e.Power == Suspended {
		return Readiness{Reason: ReasonOffWhileReady, Message: fmt.Sprintf("%s at %s reports the machine as %s, but its kubelet is running", e.Driver, e.Address, e.Power)}
	}
	return judgeAccess(p, s, e, a)
}

// judgeAccess looks whether the way to the machine will do when the node fails.
func judgeAccess(p Policy, s Source, e Evidence, a Access) Readiness {
	if s.NeedsPowerOff(p) && a.PowerOff == Denied {
		return Readiness{Reason: ReasonForbidden, Message: fmt.Sprintf("%s at %s allows the account to read the power state, but not to power off: %s", e.Driver, e.Address, cut(a.Account))}
	}
	if left := a.TrustedUntil.Sub(e.AnsweredAt); !a.TrustedUntil.IsZero() && left < p.WarnExpiry {
		return Readiness{Reason: ReasonTrustEnds, Warning: true,
			Message: fmt.Sprintf("the certificate of %s, or another in its chain, expires at %s", e.Address, a.TrustedUntil.UTC().Format(time.RFC3339))}
	}
	if a.Foreseen != "" && !(a.OfChassis && s.ChassisOn) {
		return Readiness{Reason: ReasonSetting, Warning: true, Message: fmt.Sprintf("%s at %s: %s", e.Driver, e.Address, cut(a.Foreseen))}
	}
	return Readiness{}
}

// NeedsPowerOff tells whether the provider's account has to be allowed to power the
// machine off.
func (s Source) NeedsPowerOff(p Policy) bool { return p.Mode == Fence && !s.ReadOnly }

// Access is what a provider tells of the way to a machine, beside what it tells of the
// machine: whether it will do when the node fails. The zero value tells nothing, and
// what is not told is no failure.
type Access struct {
	// PowerOff tells whether the account may power the machine off.
	PowerOff Permission
	// Account says what the account may do, in the provider's words.
	Account string
	// TrustedUntil is when the first certificate expires that the trust in the
	// provider rests on; zero where none does.
	TrustedUntil time.Time
	// Foreseen is what will not be understood of this machine once it is off, and what to set before
	// that, in the provider's words. It is empty when nothing is foreseen.
	Foreseen string
	// OfChassis: that is a chassis that may say On for ever, which is no matter once it is known to
	// (Source.ChassisOn).
	OfChassis bool
	// Strangers names the systems behind the machine's endpoint that are other machines, with spaces between
	// them: one that cannot be read later is no rival.
	Strangers string
}

// Permission tells whether something is allowed.
type Permission uint8

// The permissions. The zero value is that it is not known.
const (
	PermissionUnknown Permission = iota
	Permitted
	Denied
)

var permissionNames = [...]string{"", "Permitted", "Denied"}

// String gives the name, empty when it is not known.
func (p Permission) String() string { return enumName(permissionNames[:], uint8(p), "Permission") }
