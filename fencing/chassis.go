package fencing

import (
	"fmt"
	"time"
)

// While a chassis says On, an Off of the only system in it proves nothing (S2). That finds out a BMC that has
// restarted and calls a machine off that runs. But some chassis say On for ever, and their machines could never
// be released. So the veto ends for a machine whose chassis went on to say On when the machine was certainly off.
//
// Certain is only what does not rest on a provider, as another one may lead to the same BMC: the node was tainted on
// a person's word, and has come back from another boot since. That boot alone would not do: a machine may be reset
// that was never off, while its BMC says so.
//
// What the chassis was good for must not be lost with it. Whoever relies on the end of a veto needs a provider that
// is known to have looked at the machine: it has just called it on, or has been running for awakeAfter. One that
// has restarted, seen or unseen, has neither. That holds whatever was learned, and so even if that was wrong.

const (
	// followsWithin is above what a chassis needs until it says the same as its system, also by a BMC that has
	// restarted meanwhile.
	followsWithin = 2 * time.Minute
	// shortestRestart is below what a BMC needs for a restart of its own until it answers again: it boots an
	// operating system.
	shortestRestart = 20 * time.Second
)

// evidence is what a reading means for the machine that is expected. before are earlier ones.
func (s Source) evidence(r Reading, before []*Evidence) Evidence {
	e := Evidence{Reading: bounded(r)}
	if s.ChassisOn && e.Hints.ChassisOn {
		e.Hints.Conflict = ""
	}
	e.Match, e.MatchReason = e.matchAfter(before, s.Expected)
	return e
}

// noteAwake keeps since when the provider has been running, as far as that is known. One that calls the machine on
// has looked at it, whenever it started.
func (w *Witness) noteAwake(e Evidence) {
	if e.Failed() {
		return
	}
	last := w.lastAnswer()
	started := e.AnsweredAt.Add(-e.Hints.Awake)
	restarted := e.AskedAt.Sub(last) >= shortestRestart || e.Hints.Awake > 0 && started.After(last)
	if w.AwakeSince.IsZero() || restarted || started.Before(w.AwakeSince) {
		w.AwakeSince = started
	}
	if e.Power == On && e.Match != IdentityMismatch {
		w.AwakeSince = earliest(w.AwakeSince, e.AskedAt.Add(-awakeAfter))
	}
}

// lastAnswer is when the newest reading was answered that did not fail; zero when there is none.
func (w *Witness) lastAnswer() time.Time {
	for i := len(w.Readings) - 1; i >= 0; i-- {
		if e := w.Readings[i]; !e.Failed() {
			return e.AnsweredAt
		}
	}
	return time.Time{}
}

// unsure says what an Off lacks that the chassis does not confirm, or nothing.
func (w *Witness) unsure() string {
	e, _ := w.Newest()
	since := w.Streak.CountedFrom // where the machine is read so seldom that a restart may hide between two readings
	if !w.AwakeSince.IsZero() {
		since = earliest(since, w.AwakeSince)
	}
	awake := w.Streak.Last.Sub(since)
	if !e.Hints.ChassisOn || awake >= awakeAfter {
		return ""
	}
	return fmt.Sprintf("the machine's chassis always reports On, so its BMC must have a known uptime of %s, but has only %s (set ignoreChassis to skip this wait)",
		awakeAfter, max(0, awake).Round(time.Second))
}

// noteChassis keeps whether the chassis goes on to say On of a machine that is certainly off.
func (c *Case) noteChassis(w *Witness, e Evidence) {
	_, vouched := c.granted(RequestConfirmOff)
	certain := vouched && c.unverified()
	switch {
	case !certain, e.Power != Off, e.Failed(), e.Match == IdentityMismatch:
	case !e.Hints.ChassisOn:
		w.ChassisOnSince = time.Time{}
		w.ChassisOn = false // it follows its system
	case w.ChassisOnSince.IsZero():
		w.ChassisOnSince = e.AskedAt
	case e.AskedAt.Sub(w.ChassisOnSince) >= followsWithin:
		w.ChassisOn = true
	}
}

// chassisOn names the providers whose chassis say On for ever, when the node is back from another boot.
func (c *Case) chassisOn() (providers []string) {
	for _, w := range c.Witnesses {
		if w.ChassisOn && c.proof() == ProofManual {
			providers = append(providers, w.Provider)
		}
	}
	return providers
}
