package inspect

import (
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// A journal omits the decisions that only add a reading, but a shorter proof window could have ended at one of them (S1).
// The decision that ends a run of Off readings still has the whole run in its input.

// whyWindowTooShort says how the policy p would have treated the Off readings that end in the recorded decision, if it would
// have proved the machine off or nearly so. It returns "" otherwise, or if the recorded policy proved it too.
func whyWindowTooShort(recorded journal.Input, p fencing.Policy) string {
	in, endedAt := atLastOff(recorded)
	if endedAt.IsZero() {
		return ""
	}
	was := in.Decide().Case
	if was.Verdict.Kind == fencing.VerdictOff {
		return ""
	}
	// The machine may have stayed off until the reading that ended the run.
	var off, unread time.Duration
	for i := range was.Histories {
		if s := was.Histories[i].Streak; s.Count > 0 {
			gap := min(endedAt.Sub(s.Last), recorded.Policy.Freshness)
			off, unread = max(off, s.Last.Sub(s.First)+gap), max(unread, gap)
		}
	}
	in.Policy = p
	if is := journal.OutcomeOf(in.Decide()); is.Verdict == fencing.VerdictOff {
		return fmt.Sprintf("%s, during an Off of about %s", is, off.Round(time.Second))
	}
	in.Policy = shortenFurther(recorded.Policy, p, unread+max(recorded.Policy.ReadInterval, p.ReadInterval))
	if in.Decide().Case.Verdict.Kind == fencing.VerdictOff {
		return fmt.Sprintf("the proof window is too close to this Off of about %s, so the same reboot could be proved off", off.Round(time.Second))
	}
	return ""
}

// shortenFurther returns p with the margin taken from each window that is shorter than the recorded one.
func shortenFurther(recorded, p fencing.Policy, margin time.Duration) fencing.Policy {
	window := func(p fencing.Policy) time.Duration { return max(p.Hold, time.Duration(p.Readings-1)*p.ReadInterval) }
	if window(p) < window(recorded) {
		p.Hold, p.Readings = window(p)-margin, 1
	}
	if p.HoldDomain < recorded.HoldDomain {
		p.HoldDomain -= margin
	}
	return p
}

// atLastOff returns the input as of its last Off reading, and the time of the different reading that followed.
// That time is zero if the input has no such readings.
func atLastOff(in journal.Input) (_ journal.Input, endedAt time.Time) {
	var lastOff time.Time
	note := func(at time.Time) {
		if at.After(lastOff) {
			lastOff = at
		}
	}
	for i := range in.Case.Histories {
		note(in.Case.Histories[i].Streak.LastAnswered)
	}
	in.Observation.Sources = slices.Clone(in.Observation.Sources)
	for i := range in.Observation.Sources {
		s := &in.Observation.Sources[i]
		readings := append(slices.Clone(s.Earlier), s.Reading)
		s.Earlier, s.Reading = nil, nil
		for _, r := range readings {
			if r == nil {
				continue
			}
			if !r.SaysOff() {
				endedAt = r.AnsweredAt
				break
			}
			if s.Reading != nil {
				s.Earlier = append(s.Earlier, s.Reading)
			}
			s.Reading = r
			note(r.AnsweredAt)
		}
	}
	if in.Observation.Now = lastOff; lastOff.IsZero() {
		return in, time.Time{}
	}
	return in, endedAt
}
