package fencing

import (
	"cmp"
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
	most := 0
	for i := range c.Witnesses {
		most = max(most, c.Witnesses[i].Streak.Count)
	}
	return most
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
