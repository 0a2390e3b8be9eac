package fencing

import (
	"slices"
	"strings"
)

// newestKept is how many of a full timeline's newest entries are never dropped.
const newestKept = 10

// note appends an entry to the timeline.
func (d *decider) note(s Severity, r Reason, message string) {
	d.addEntry(Entry{At: d.o.Now, Severity: s, Reason: r, Message: message})
}

// noteVerdict appends the entry of a new verdict.
func (d *decider) noteVerdict(v Verdict) {
	d.addEntry(Entry{
		At: d.o.Now, Severity: severityOf(v), Reason: ReasonVerdict, Message: VerdictPrefix(v.Kind.String(), v.Reason) + v.Message,
		VerdictKind: v.Kind, VerdictReason: v.Reason,
	})
}

// VerdictPrefix returns the text that precedes a verdict's message in the timeline.
func VerdictPrefix(kind string, r Reason) string { return kind + " (" + string(r) + "): " }

func (d *decider) addEntry(e Entry) {
	d.entries = append(d.entries, e)
	d.c.Timeline = append(d.c.Timeline, e)
	for len(d.c.Timeline) > MaxTimeline {
		i := 1 + leastImportant(d.c.Timeline[1:len(d.c.Timeline)-newestKept], d.c.Hold.Reason)
		d.c.Timeline = slices.Delete(d.c.Timeline, i, i+1)
	}
}

// entryRank orders the entries of a full timeline. The oldest one of the lowest rank is dropped.
type entryRank uint8

const (
	// routineEntry is an ordinary change of the verdict. An unsteady BMC adds those without end.
	routineEntry entryRank = iota
	// repeatedEntry has a later entry of the same kind.
	repeatedEntry
	// criticalHoldEntry starts or ends a critical hold. A pager's key counts those holds, and a later end would fire the alert again.
	criticalHoldEntry
	// newestOfKind shows that an event has happened. Alerts, reminders and deadlines look it up.
	newestOfKind
	// openAlertEntry is the newest entry of the taint or of the current hold.
	openAlertEntry
)

// leastImportant returns the index of the entry to drop from a case with that hold.
func leastImportant(entries []Entry, hold Reason) int {
	ranks := make([]entryRank, len(entries))
	inCriticalHold := false
	for i, e := range entries {
		ofCriticalHold := false
		if e.StartsHold || e.Reason == ReasonReleased {
			starts := e.Severity == Critical
			ofCriticalHold, inCriticalHold = starts || inCriticalHold, starts
		}
		switch repeated := slices.ContainsFunc(entries[i+1:], e.sameKind); {
		case e.Reason == ReasonVerdict && e.Severity == Info:
			ranks[i] = routineEntry
		case repeated && ofCriticalHold:
			ranks[i] = criticalHoldEntry
		case repeated:
			ranks[i] = repeatedEntry
		case e.Reason == ReasonTaintApplied, e.Reason == hold:
			ranks[i] = openAlertEntry
		default:
			ranks[i] = newestOfKind
		}
	}
	return slices.Index(ranks, slices.Min(ranks))
}

// Details returns the entry's message without HeldPrefix.
func (e Entry) Details() string {
	if e.StartsHold {
		return strings.TrimPrefix(e.Message, HeldPrefix)
	}
	return e.Message
}

// sameKind reports whether two entries record the same kind of event. A shared hold has a lower severity, and so is another kind.
func (e Entry) sameKind(other Entry) bool {
	return e.Reason == other.Reason && e.Severity == other.Severity && e.StartsHold == other.StartsHold
}

// noteOnce appends an entry unless it would repeat the last one.
func (d *decider) noteOnce(r Reason, message string) {
	if n := len(d.c.Timeline); n == 0 || d.c.Timeline[n-1].Reason != r || d.c.Timeline[n-1].Message != message {
		d.note(Info, r, message)
	}
}
