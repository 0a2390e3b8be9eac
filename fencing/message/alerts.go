package message

import (
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// This file says how long the alerts about a case's events last. The channels and the views both follow it.

// OneOffFor is how long a warning that reports an event, and not a state, stays open.
const OneOffFor = 5 * time.Minute

// IsOneOff reports whether a timeline entry is such a warning.
func IsOneOff(e fencing.Entry) bool {
	ofState := IsHold(e) || e.Reason.IsForecast() || e.Reason == fencing.ReasonStorageIntended || e.Reason == fencing.ReasonVerdict
	return e.Severity == fencing.Warning && !ofState
}

// finalReasons are the one-off warnings that still need an operator when their case closes, which it usually does immediately.
var finalReasons = []fencing.Reason{
	fencing.ReasonUntaintOverdue, fencing.ReasonPowerOnFailed, fencing.ReasonClosedNodeDeleted, fencing.ReasonDetachedUnproved, fencing.ReasonPowerOffPending,
}

// IsFinal reports whether a timeline entry is such a warning. It has an incident of its own, which outlasts the case.
func IsFinal(e fencing.Entry) bool { return IsOneOff(e) && slices.Contains(finalReasons, e.Reason) }

// OneOffEnd returns when a one-off warning ended, or zero if it is still open.
func OneOffEnd(e fencing.Entry, now time.Time) time.Time {
	if end := e.At.Add(OneOffFor); !now.Before(end) {
		return end
	}
	return time.Time{}
}

// outageEnd returns the first time after a forecast at which the machine was proved off or its node was tainted or Ready again, or
// zero. Kubernetes can do no harm by itself after that.
func outageEnd(kase *fencing.Case, forecast time.Time) (end time.Time) {
	ends := []time.Time{kase.ProvedOffAt, kase.Taint.AppliedAt, kase.ReadySince}
	if kase.Verdict.Kind == fencing.VerdictOff { // ProvedOffAt may be that of an earlier proof.
		ends = append(ends, kase.Verdict.Since)
	}
	for _, at := range ends {
		if !at.Before(forecast) && (end.IsZero() || at.Before(end)) {
			end = at
		}
	}
	return end
}

// ForecastEnd returns when the forecast in e could no longer come true, or zero.
func ForecastEnd(kase *fencing.Case, e fencing.Entry) time.Time {
	end := outageEnd(kase, e.At)
	withdrawn := e.Reason == fencing.ReasonDetachAhead && kase.Detach.AlertedAt.IsZero()
	earlierFailure := e.Reason == fencing.ReasonEvictionAhead && e.At.Before(kase.LiveChangedAt)
	if end.IsZero() && (withdrawn || earlierFailure) {
		return e.At // The case does not record when.
	}
	return end
}

// StillWarns reports whether a timeline entry is a warning whose cause continues. It omits holds and final warnings.
func StillWarns(kase *fencing.Case, e fencing.Entry, now time.Time) bool {
	switch {
	case e.Severity != fencing.Warning:
		return false
	case e.Reason.IsForecast():
		return ForecastEnd(kase, e).IsZero()
	case e.Reason == fencing.ReasonStorageIntended:
		return kase.Storage.MayBeInEffect()
	}
	return IsOneOff(e) && !IsFinal(e) && OneOffEnd(e, now).IsZero()
}

// DownAfterStorm reports whether the case has no hold only because its node gets the time to reconnect after a storm.
func DownAfterStorm(kase *fencing.Case) bool {
	if kase.Held() || kase.Live || kase.State != fencing.Suspected {
		return false
	}
	for _, e := range slices.Backward(kase.Timeline) {
		if IsHold(e) {
			return e.Reason == fencing.ReasonStorm
		}
	}
	return false
}

// pageBeforeStorm returns the hold whose page a storm has interrupted, if the node is still down after that storm. A pager keeps its incident.
func pageBeforeStorm(kase *fencing.Case) (page fencing.Entry, open bool) {
	if !DownAfterStorm(kase) {
		return page, false
	}
	released := false
	for _, e := range slices.Backward(kase.Timeline) {
		switch {
		case e.Reason == fencing.ReasonReleased:
			released = true
		case !IsHold(e):
		case released && e.Reason != fencing.ReasonStorm:
			return page, false
		case e.InOutageAlert():
			released = false
		default:
			return e, e.Severity == fencing.Warning && e.Reason != fencing.ReasonFlapping
		}
	}
	return page, false
}

// OpenAlerts returns the timeline entries whose pages are open on any kind of channel, apart from that of the current hold. It
// returns the newest entry of each reason, the most severe first.
func OpenAlerts(kase *fencing.Case, now time.Time) (open []fencing.Entry) {
	for _, e := range slices.Backward(kase.Timeline) {
		known := slices.ContainsFunc(open, func(later fencing.Entry) bool { return later.Reason == e.Reason && later.Severity >= e.Severity })
		if !known && pages(kase, e, now) {
			open = append(open, e)
		}
	}
	if e, found := pageBeforeStorm(kase); found {
		open = append(open, e)
	}
	slices.SortStableFunc(open, func(a, b fencing.Entry) int { return int(b.Severity) - int(a.Severity) })
	return open
}

// pages reports whether OpenAlerts includes a timeline entry.
func pages(kase *fencing.Case, e fencing.Entry, now time.Time) bool {
	switch {
	case IsFinal(e):
		return OneOffEnd(e, now).IsZero()
	case !kase.Open(), e.Reason == kase.Hold.Reason, e.Reason == fencing.ReasonVerdict:
		return false
	case e.Severity == fencing.Critical: // A pager keeps even a hold that has ended, because someone must check the data.
		return !e.Reason.IsForecast() || ForecastEnd(kase, e).IsZero()
	}
	return StillWarns(kase, e, now)
}

// EntryDetails returns the message of a timeline entry without the mark of a hold.
func EntryDetails(e fencing.Entry) string { return strings.TrimPrefix(e.Message, fencing.HeldPrefix) }
