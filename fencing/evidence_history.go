package fencing

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Witness is the reading history of one management path in a case. Each path proves by itself (S1); combine.go says what
// several prove together.
type Witness struct {
	// Provider and Path are those of the Source.
	Provider, Path string
	Streak         Streak
	// Refusals, OffSince, OffBootID and AwayAt are the case's copy of the PathRecord, so that the next leader has it.
	Refusals  int
	OffSince  time.Time
	OffBootID string
	AwayAt    time.Time
	// WrongSince equals OffSince while the path is contradicted, and is zero otherwise. The streak is empty meanwhile.
	WrongSince time.Time
	// AwakeSince is since when the provider has been running without a break, as far as that is known; zero
	// before its first answer to the present leader.
	AwakeSince time.Time
	// ChassisOnSince is since when the machine's chassis has said On to the present leader although the machine is
	// certainly off; zero while it has not. ChassisOn is set once that has lasted.
	ChassisOnSince time.Time
	ChassisOn      bool
	// LateRenewal is used only for an observation whose Lease is not tracked.
	LateRenewal time.Time
	// FirstOffAt is when the first reading was answered that was begun after our
	// newest power-off had ended and said Off; zero while there is none. Only a
	// streak that begins with it may be of our own making.
	FirstOffAt time.Time
	// Readings are the newest, oldest first. None is changed once it is here: the decisions
	// of a case share them.
	Readings []*Evidence
}

// record returns the case's copy of the path's record.
func (w *Witness) record() PathRecord {
	return PathRecord{OffSince: cmp.Or(w.WrongSince, w.OffSince), BootID: w.OffBootID, Wrong: !w.WrongSince.IsZero(), AwayAt: w.AwayAt, Refusals: w.Refusals}
}

func (w *Witness) setRecord(h PathRecord) {
	w.OffSince, w.OffBootID, w.AwayAt, w.Refusals, w.WrongSince = h.OffSince, h.BootID, h.AwayAt, h.Refusals, time.Time{}
	if h.Wrong {
		w.WrongSince, w.Streak = h.OffSince, Streak{}
	}
}

// any reports whether one of the readings matches.
func (w *Witness) any(match func(*Evidence) bool) bool {
	return w != nil && slices.ContainsFunc(w.Readings, match)
}

// Newest gives the newest reading, if there is one.
func (w *Witness) Newest() (Evidence, bool) {
	if w == nil || len(w.Readings) == 0 {
		return Evidence{}, false
	}
	return *w.Readings[len(w.Readings)-1], true
}

// Witness gives what a provider has said, or nil when it was never asked.
func (c Case) Witness(provider string) *Witness {
	for i := range c.Witnesses {
		if c.Witnesses[i].Provider == provider {
			return &c.Witnesses[i]
		}
	}
	return nil
}

// Newest gives the newest reading by whichever provider, if there is one.
func (c Case) Newest() (Evidence, bool) {
	var newest Evidence
	found := false
	for i := range c.Witnesses {
		if e, ok := c.Witnesses[i].Newest(); ok && (!found || e.AskedAt.After(newest.AskedAt)) {
			newest = e
			found = true
		}
	}
	return newest, found
}

// Deciding gives the newest reading of the provider whose words the verdict rests
// on, if there is one.
func (c Case) Deciding() (Evidence, bool) {
	if w := c.Witness(c.Verdict.Provider); w != nil {
		return w.Newest()
	}
	return c.Newest()
}

// readsOff tells whether some provider's unbroken run of Off goes on.
func (c *Case) readsOff() bool {
	return slices.ContainsFunc(c.Witnesses, func(w Witness) bool { return w.Streak.Count > 0 })
}

// NearProof tells whether the machine reads off and is to be proved so: a reading that comes late
// would break the proof.
func (c *Case) NearProof() bool { return c.State == Suspected && c.readsOff() }

// longestRun is how many readings the longest of the runs of Off has.
func (c Case) longestRun() int {
	longest := 0
	for i := range c.Witnesses {
		longest = max(longest, c.Witnesses[i].Streak.Count)
	}
	return longest
}

// longestWindow returns the longest proof window that any of the paths needs (S1).
func (d *decider) longestWindow() time.Duration {
	longest := d.p.HoldAfterPowerOff
	for _, s := range d.o.Sources {
		switch w := d.c.Witness(s.Provider); {
		case w == nil:
		case w.Streak.Count == 0:
			longest = max(longest, d.p.Hold)
		default:
			longest = max(longest, w.window(d.p, d.c.PowerOff, d.o, s))
		}
	}
	return longest
}

// witness returns the source's history. A new one starts with the trouble that the path had before the case.
func (c *Case) witness(s Source) *Witness {
	if w := c.Witness(s.Provider); w != nil {
		return w
	}
	c.Witnesses = append(c.Witnesses, Witness{Provider: s.Provider, Path: s.Path, AwayAt: s.AwayAt})
	return &c.Witnesses[len(c.Witnesses)-1]
}

// matchWitnesses follows a change of the configuration. A history stays with its path if the provider was renamed, and is
// dropped if the node no longer has the path. Without any source the node's paths are unknown, and nothing changes.
func (c *Case) matchWitnesses(sources []Source) {
	if len(sources) == 0 {
		return
	}
	removed := func(w Witness) bool {
		return !slices.ContainsFunc(sources, func(s Source) bool { return s.Provider == w.Provider })
	}
	for _, s := range sources {
		i := slices.IndexFunc(c.Witnesses, func(w Witness) bool { return s.Path != "" && w.Path == s.Path && removed(w) })
		if w := c.Witness(s.Provider); w != nil {
			w.Path = s.Path
		} else if i >= 0 {
			for _, name := range []*string{&c.Taint.Provider, &c.PowerOff.Provider, &c.PowerOn.Provider} {
				if *name == c.Witnesses[i].Provider {
					*name = s.Provider
				}
			}
			c.Witnesses[i].Provider = s.Provider
		}
	}
	c.Witnesses = slices.DeleteFunc(c.Witnesses, removed)
}

// endStreaks ends every run of Off.
func (c *Case) endStreaks() {
	for i := range c.Witnesses {
		c.Witnesses[i].Streak = Streak{}
	}
}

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
func (w *Witness) chassisDoubt() string {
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
	_, confirmed := c.granted(RequestConfirmOff)
	certain := confirmed && c.unverified()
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
