package fencing

import (
	"fmt"
	"time"
)

// whyDisksAtRisk returns what a power-off would erase, or "". One source's report rules out all sources, because they stop the
// same machine (S5).
func (d *decider) whyDisksAtRisk() string {
	for _, s := range d.o.Sources {
		if e, _ := d.c.History(s.Provider).lastPowerReading(); e.Hints.LocalDisks != "" {
			return e.describeLocalDisks()
		}
	}
	return ""
}

func (r Reading) describeLocalDisks() string {
	return fmt.Sprintf("%s reports that a power-off would erase %s", r.Provider, r.Hints.LocalDisks)
}

// holdForLocalDisks holds the case of a running machine, and returns true, if a power-off would erase a disk. No power-off will
// follow, so the hold is due as early as in mode Confirm.
func (d *decider) holdForLocalDisks() bool {
	why := d.whyDisksAtRisk()
	if why == "" {
		return false
	}
	d.holdAfter(d.holdAliveAfter(), ReasonLocalDisks, why)
	return true
}

// holdAliveAfter returns how long a machine that is on, and is not to be powered off, gets before its case is held.
func (d *decider) holdAliveAfter() time.Duration {
	if d.c.Verdict.Kind == Rebooting || !d.c.ShutdownAt.IsZero() {
		return d.p.PowerOffAfter // A restart or shutdown takes time.
	}
	return d.p.HoldAfter
}
