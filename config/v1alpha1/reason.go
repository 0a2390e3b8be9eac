package v1alpha1

import (
	"cmp"

	"github.com/nodefence/nodefence/fencing"
)

// earlier has the reasons that the first versions do not know, each with the nearest that those know. A version
// refuses a case with a reason that it does not know, and nobody may lose a case by going back to it.
var fallbackReasons = map[fencing.Reason]fencing.Reason{
	fencing.ReasonEnded:      fencing.ReasonProvedOff,
	fencing.ReasonNotEnded:   fencing.ReasonOffNotProved,
	fencing.ReasonNotCovered: fencing.ReasonMisconfigured,
	fencing.ReasonVolumeKept: fencing.ReasonWorkloadsStuck,
	fencing.ReasonDrainWaits: fencing.ReasonNodeNotReady,
}

// storedReason gives a reason as every version reads it, and beside it the reason itself where that is another.
func storedReason(r fencing.Reason) (reason, exact string) {
	if known, is := fallbackReasons[r]; is {
		return string(known), string(r)
	}
	return string(r), ""
}

// exactly gives the exact reason, unless there is none or only a later version knows it.
func exactReason(reason fencing.Reason, exact string) fencing.Reason {
	if _, known := fencing.Reason(exact).Text(); known {
		return fencing.Reason(exact)
	}
	return reason
}

// Why is the reason in one word.
func (h *Hold) Why() string { return cmp.Or(h.ExactReason, h.Reason) }

// Why is the reason in one word.
func (e *TimelineEntry) Why() string { return cmp.Or(e.ExactReason, e.Reason) }

// Why is the reason in one word.
func (v *Verdict) Why() string { return cmp.Or(v.ExactReason, v.Reason) }
