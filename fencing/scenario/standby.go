package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// standby simulates a replica that reads the machine while the leader is overdue. Unlike the real one, it reads every path and
// continues after any result, so that Decide's safety does not depend on when a standby stops.
type standby struct {
	// until is when the leader renews its Lease again, unless it has crashed. It is zero while the leader is not overdue.
	until time.Time
	// absence counts the times that the leader was overdue.
	absence int
	// says, unless it is Unknown, is the power state that the providers report to the standby alone.
	says fencing.PowerState
	// readings holds the readings by all providers, oldest first. handed holds them from the takeover until a stored decision
	// has used them.
	readings, handed []*fencing.Reading
}

// overdueAfter is how long a standby takes to notice that the leader has crashed.
const overdueAfter = 6 * time.Second

// overdueFor is how long a leader that does not crash stays overdue.
const overdueFor = 45 * time.Second

// cmdStandby makes the leader overdue, so that a standby reads the machine once the node is unresponsive.
func (w *World) cmdStandby(a *args) {
	if what := a.word(); what != "reads" {
		a.fail(fmt.Errorf("unknown standby action %q", what))
		return
	}
	a.text("says", &w.standby.says)
	idle := w.standby.until.IsZero()
	w.standby.until = w.now.Add(overdueFor)
	if idle {
		w.standbyReads()
	}
}

// standbyReads starts a reading by each provider if the node is unresponsive, and schedules the next.
func (w *World) standbyReads() {
	if !w.ctl.down && w.now.After(w.standby.until) {
		w.standby = standby{absence: w.standby.absence + 1}
		return
	}
	absence := w.standby.absence
	lasts := func(w *World) bool { return w.standby.absence == absence }
	late := w.lease.LateAfter(w.policy.SuspectAfter)
	if slices.ContainsFunc(w.providers, func(b *bmc) bool { return w.watches(b) && !b.watchdog }) {
		late = w.lease.LateAfter(0) * 3 / 4
	}
	if wait := w.lease.RenewedAt.Add(late).Sub(w.now); wait > 0 {
		w.at(w.now.Add(wait), "standby", lasts, (*World).standbyReads)
		return
	}
	next := w.policy.ReadInterval
	for _, b := range w.providers {
		if b.watchdog || b.unaddressed != "" {
			continue
		}
		r, takes := w.query(b)
		if says := w.standby.says; says != fencing.Unknown && !r.Failed() {
			r.Power = says
			w.noteFalseReading(b, r)
		}
		r.AnsweredAt = w.now.Add(takes)
		w.at(r.AnsweredAt, "answer to the standby", lasts, func(w *World) { w.standby.readings = append(slices.Clip(w.standby.readings), &r) })
		if len(w.standby.readings) == 0 || takes > w.policy.ReadInterval {
			next = max(next, takes+w.policy.ReadInterval) // It counts from the first response, and never overlaps two readings.
		}
	}
	w.at(w.now.Add(next), "standby", lasts, (*World).standbyReads)
}

// addMissedReadings counts the gap in the power watch as a failed reading if the node has outlived the leader, as the controller does.
func (w *World) addMissedReadings(overdue time.Time) {
	if w.standby.until.IsZero() || w.policy.WatchEvery == 0 || !w.lease.RenewedAt.After(overdue) {
		return
	}
	for _, b := range w.providers {
		if !b.watchdog && b.unaddressed == "" {
			missed := &fencing.Reading{Provider: b.provider, AskedAt: w.now, AnsweredAt: w.now, Failure: fencing.Failure{Kind: fencing.Failed}}
			w.standby.readings = append(slices.Clip(w.standby.readings), missed)
		}
	}
}

// longestTakeover is 1.5 times the default duration of the leader's Lease.
const longestTakeover = 45 * time.Second

// noteGapInWatch records what the new leader knows of a time without a leader, as the controller does.
func (w *World) noteGapInWatch(lasted time.Duration) {
	if lasted > longestTakeover {
		w.ctl.resumed = w.now
	}
	readings := w.standby.readings
	onlyOff := len(readings) > 0 && !slices.ContainsFunc(readings, func(r *fencing.Reading) bool { return !r.SaysOff() })
	if onlyOff && w.ctl.lease.EndedByOff(readings[0].AnsweredAt) {
		w.ctl.wentOffWith = w.ctl.lease.RenewedAt
	}
}

// takeOver makes the standby the leader.
func (s *standby) takeOver() { *s = standby{absence: s.absence + 1, handed: s.readings} }

// recordStandbyTrouble adds the trouble that the standby has seen to the records of the paths, as the controller does.
func (w *World) recordStandbyTrouble() {
	for _, b := range w.providers {
		var seen fencing.PathRecord
		for _, r := range w.standby.handedBy(b.provider) {
			seen = seen.After(w.policy, b.source(w), *r, fencing.NodeFacts{}, fencing.LeaseFacts{})
		}
		at := cmp.Or(seen.Retry.Since, seen.TroubleAt)
		for _, other := range w.providers {
			if at.After(other.record.TroubleAt) && (other == b || b.source(w).SameBMC(other.source(w))) {
				other.record.TroubleAt = at
			}
		}
	}
}

// handedBy returns the standby's readings by one provider.
func (s *standby) handedBy(provider string) (all []*fencing.Reading) {
	for _, r := range s.handed {
		if r.Provider == provider {
			all = append(all, r)
		}
	}
	return all
}

// skewReadings moves the times of the stored readings, as if the crashed leader's clock had been ahead by skew.
func (w *World) skewReadings(skew time.Duration) {
	for i := range w.ctl.stored.Histories {
		v := &w.ctl.stored.Histories[i]
		times := []*time.Time{&v.Streak.First, &v.Streak.Last, &v.Streak.LastAnswered}
		for _, e := range v.Readings {
			times = append(times, &e.AskedAt, &e.AnsweredAt)
		}
		for _, t := range times {
			if !t.IsZero() {
				*t = t.Add(skew)
			}
		}
	}
}

func (k *keyMaker) ofStandby(s *standby) {
	k.times(s.until)
	k.numbers(int(s.says), len(s.readings), len(s.handed))
	for _, r := range s.readings {
		k.numbers(int(r.Power), int(r.Failure.Kind))
	}
}
