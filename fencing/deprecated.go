package fencing

import "time"

// Heard is the former name of PathRecord.
//
// Deprecated: use PathRecord.
type Heard = PathRecord

// After returns the newest reading's facts once r is known.
//
// Deprecated: use PathRecord.After.
func (w Watched) After(r *Reading) Watched { return w.after(r) }

// The two functions below serve callers and journals that predate LeaseFacts.Sent. Both leave a tracked Lease alone.

// inferSent assumes a running kubelet if a renewal was first seen more than one and a half renewal periods after the Off.
func (h PathRecord) inferSent(l LeaseFacts) LeaseFacts {
	if !l.Tracked && l.SeenAt.Sub(h.OffSince) > l.LateAfter(0) {
		for i := range l.Sent {
			l.Sent[i] = l.SeenAt
		}
	}
	return l
}

// inferSent counts the renewals during a run of Off readings, using Witness.LateRenewal.
func (c *Case) inferSent(l LeaseFacts) LeaseFacts {
	for i := range c.Witnesses {
		switch w := &c.Witnesses[i]; {
		case l.Tracked, w.Streak.Count == 0:
			w.LateRenewal = time.Time{}
		case w.LateRenewal.IsZero() && !l.RenewedAt.Equal(w.Streak.LeaseRenewedAt):
			w.LateRenewal = l.RenewedAt
		case !w.LateRenewal.IsZero() && !l.RenewedAt.Equal(w.LateRenewal):
			l.Sent[0], l.Sent[1] = l.SeenAt, l.SeenAt
			return l
		}
	}
	return l
}

// Patient is the former name of DrainCandidate.
//
// Deprecated: use DrainCandidate.
type Patient = DrainCandidate

// Census is the former name of HealthCounts.
//
// Deprecated: use HealthCounts.
type Census = HealthCounts

// Treatment is the former name of DrainAction.
//
// Deprecated: use DrainAction.
type Treatment = DrainAction

// Care is the former name of DrainDecision.
//
// Deprecated: use DrainDecision.
type Care = DrainDecision

// Resident is the former name of MovablePod.
//
// Deprecated: use MovablePod.
type Resident = MovablePod

// Words is the former name of Authorizations.
//
// Deprecated: use Authorizations.
func (c Case) Words() []Request { return c.Authorizations() }

// CalledOff is the former name of ReportedOff.
//
// Deprecated: use ReportedOff.
func (c Case) CalledOff() bool { return c.ReportedOff() }
