package fencing

import (
	"cmp"
	"slices"
	"time"
)

// Witness is the reading history of one management path in a case. Each path must prove Off by
// itself (S1); verdict_combine.go merges the results.
type Witness struct {
	// Provider and Path are those of the Source.
	Provider string `json:"Provider"`
	Path     string `json:"Path"`
	Streak   Streak `json:"Streak"`
	// Refusals, OffSince, OffBootID, AwayAt and Retry are the case's copy of the PathRecord, so that the next leader has it.
	Refusals  int       `json:"Refusals"`
	OffSince  time.Time `json:"OffSince"`
	OffBootID string    `json:"OffBootID"`
	AwayAt    time.Time `json:"AwayAt"`
	Retry     Retry     `json:"Retry,omitzero"`
	// WrongSince equals OffSince while the path is contradicted, and is zero otherwise. The streak is empty meanwhile.
	WrongSince time.Time `json:"WrongSince"`
	// AwakeSince is since when the provider is known to have run without a restart. It is zero
	// until the provider has responded to the current leader.
	AwakeSince time.Time `json:"AwakeSince"`
	// ChassisOnSince is since when the current leader has seen the chassis report On for a machine
	// that is certainly off, or zero. ChassisOn is set once that has lasted for followsWithin.
	ChassisOnSince time.Time `json:"ChassisOnSince"`
	ChassisOn      bool      `json:"ChassisOn"`
	// ConflictSince is when an Off reading first had a conflict. It is zero once the source of the conflict, such as the
	// chassis, has agreed with an Off (S2).
	ConflictSince time.Time `json:"ConflictSince,omitzero"`
	// DoubtfulReset is the latest reset time that first appeared after failed readings, by the provider's clock, or zero.
	DoubtfulReset time.Time `json:"DoubtfulReset,omitzero"`
	// LateRenewal is used only for an observation whose Lease is not tracked.
	LateRenewal time.Time `json:"LateRenewal"`
	// FirstOffAt is the response time of the first Off without a conflict that began after the latest
	// power-off ended, or zero. Only a streak that starts with that reading can be the result of
	// the power-off.
	FirstOffAt time.Time `json:"FirstOffAt"`
	// Readings holds at most MaxReadings readings, in strictly increasing order of AskedAt. They
	// are immutable, because successive decisions share them.
	Readings []*Evidence `json:"Readings"`
}

// record returns the case's copy of the path's record.
func (w *Witness) record() PathRecord {
	return PathRecord{OffSince: cmp.Or(w.WrongSince, w.OffSince), BootID: w.OffBootID, Wrong: !w.WrongSince.IsZero(), AwayAt: w.AwayAt, Retry: w.Retry, Refusals: w.Refusals}
}

func (w *Witness) setRecord(h PathRecord) {
	w.OffSince, w.OffBootID, w.AwayAt, w.Refusals, w.WrongSince = h.OffSince, h.BootID, h.AwayAt, h.Refusals, time.Time{}
	w.Retry = h.Retry
	if h.Wrong {
		w.WrongSince = h.OffSince
		w.endStreak()
	}
}

// any reports whether one of the readings matches.
func (w *Witness) any(match func(*Evidence) bool) bool {
	return w != nil && slices.ContainsFunc(w.Readings, match)
}

// Newest returns the newest reading, if any. w may be nil.
func (w *Witness) Newest() (Evidence, bool) {
	if w == nil || len(w.Readings) == 0 {
		return Evidence{}, false
	}
	return *w.Readings[len(w.Readings)-1], true
}

// Witness returns a provider's reading history, or nil if it has none.
func (c Case) Witness(provider string) *Witness {
	for i := range c.Witnesses {
		if c.Witnesses[i].Provider == provider {
			return &c.Witnesses[i]
		}
	}
	return nil
}

// Newest returns the newest reading of any provider, if there is one.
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

// Deciding returns the newest reading of the provider that the verdict rests on, or else of any
// provider.
func (c Case) Deciding() (Evidence, bool) {
	if w := c.Witness(c.Verdict.Provider); w != nil {
		return w.Newest()
	}
	return c.Newest()
}

// readsOff reports whether any provider has a streak of Off readings.
func (c *Case) readsOff() bool {
	return slices.ContainsFunc(c.Witnesses, func(w Witness) bool { return w.Streak.Count > 0 })
}

// NearProof reports whether a proof is in progress, so that a late reading would break it.
func (c *Case) NearProof() bool { return c.State == Suspected && c.readsOff() }

// longestRun returns the number of readings in the longest streak.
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
	c.Witnesses = append(c.Witnesses, Witness{Provider: s.Provider, Path: s.Path, Retry: s.Retry, AwayAt: s.AwayAt})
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

func (c *Case) endStreaks() {
	for i := range c.Witnesses {
		c.Witnesses[i].endStreak()
	}
}

// evidence bounds a reading and matches its identity with the expected one. before holds the
// earlier readings.
func (s Source) evidence(r Reading, before []*Evidence) Evidence {
	e := Evidence{Reading: bounded(r)}
	if s.ChassisOn && e.Hints.ChassisOn {
		e.Hints.Conflict = ""
	}
	e.Match, e.MatchReason = e.matchAfter(before, s.Expected)
	return e
}
