package fencing

import "slices"

// newestKept is how many of a full timeline's newest entries are never dropped.
const newestKept = 10

// note appends an entry to the timeline.
func (d *decider) note(s Severity, r Reason, message string) {
	e := Entry{At: d.o.Now, Severity: s, Reason: r, Message: message}
	d.entries = append(d.entries, e)
	d.c.Timeline = append(d.c.Timeline, e)
	for len(d.c.Timeline) > MaxTimeline {
		i := 1 + leastImportant(d.c.Timeline[1:len(d.c.Timeline)-newestKept])
		d.c.Timeline = slices.Delete(d.c.Timeline, i, i+1)
	}
}

// leastImportant returns the index of the entry to drop. Routine changes of the verdict go first, because an unsteady BMC adds them
// without end. The taint's entry goes last, because the alert NodeFenced is derived from it.
func leastImportant(entries []Entry) int {
	if i := slices.IndexFunc(entries, func(e Entry) bool { return e.Reason == ReasonVerdict && e.Severity == Info }); i >= 0 {
		return i
	}
	return max(0, slices.IndexFunc(entries, func(e Entry) bool { return e.Reason != ReasonTaintApplied }))
}

// noteOnce appends an entry unless it would repeat the last one.
func (d *decider) noteOnce(r Reason, message string) {
	if n := len(d.c.Timeline); n == 0 || d.c.Timeline[n-1].Reason != r || d.c.Timeline[n-1].Message != message {
		d.note(Info, r, message)
	}
}
