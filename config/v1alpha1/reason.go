package v1alpha1

import (
	"cmp"

	"github.com/nodefence/nodefence/fencing"
)

// fallbackReasons maps each newer reason to the closest one that the first versions know. Those
// versions reject a case with an unknown reason, and a downgrade must not lose cases.
var fallbackReasons = map[fencing.Reason]fencing.Reason{
	fencing.ReasonEnded:      fencing.ReasonProvedOff,
	fencing.ReasonNotEnded:   fencing.ReasonOffNotProved,
	fencing.ReasonNotCovered: fencing.ReasonMisconfigured,
	fencing.ReasonVolumeKept: fencing.ReasonWorkloadsStuck,
	fencing.ReasonSplitBrain: fencing.ReasonDetachedUnproved,
	fencing.ReasonDrainWaits: fencing.ReasonNodeNotReady,
	fencing.ReasonOverdue:    fencing.ReasonActionStuck,

	fencing.ReasonRenamed:       fencing.ReasonPoweredOn,
	fencing.ReasonBroken:        fencing.ReasonPoweredOn,
	fencing.ReasonFlapping:      fencing.ReasonPoweredOn,
	fencing.ReasonPowerOffWaits: fencing.ReasonPoweredOn,
	fencing.ReasonQuorumAtRisk:  fencing.ReasonQuorum,
	fencing.ReasonNotReturned:   fencing.ReasonPoweredOn,

	fencing.ReasonHostUnreachable: fencing.ReasonUnreachable,
	fencing.ReasonAwaitingHA:      fencing.ReasonUnreachable,

	fencing.ReasonEvictionAhead: fencing.ReasonDetachAhead,
	// While a fence stands, withoutStorageFallbacks overrides these.
	fencing.ReasonStorageFenced:   fencing.ReasonUnreachable,
	fencing.ReasonStorageBlocked:  fencing.ReasonUnreachable,
	fencing.ReasonStorageIntended: fencing.ReasonNodeNotReady,
	fencing.ReasonStorageLifted:   fencing.ReasonNodeNotReady,
}

// storedReason returns a reason that every version knows and, if that differs from r, r itself.
func storedReason(r fencing.Reason) (reason, exact string) {
	if known, is := fallbackReasons[r]; is {
		return string(known), string(r)
	}
	return string(r), ""
}

// exactReason returns exact if this version knows it, and otherwise reason.
func exactReason(reason fencing.Reason, exact string) fencing.Reason {
	if _, known := fencing.Reason(exact).Text(); known {
		return fencing.Reason(exact)
	}
	return reason
}

// Why returns the most exact reason.
func (h *Hold) Why() string { return cmp.Or(h.ExactReason, h.Reason) }

// Why returns the most exact reason.
func (e *TimelineEntry) Why() string { return cmp.Or(e.ExactReason, e.Reason) }

// Why returns the most exact reason.
func (v *Verdict) Why() string { return cmp.Or(v.ExactReason, v.Reason) }
