package fencing

import (
	"fmt"
	"time"
)

// followPowerOff records the first reason to doubt that the machine is off because of nodefence's command. The reading must not be
// in the history yet.
func (c *Case) followPowerOff(p Policy, s Source, e Evidence) {
	po := &c.PowerOff
	if !po.accepted() || po.Doubt != "" || !e.AskedAt.After(po.EndedAt) {
		return
	}
	history := c.History(s.Provider)
	last, _ := history.lastPowerReading()
	wasOff, overdue := !history.FirstOffAt.IsZero(), e.AskedAt.Sub(po.EndedAt) > p.PowerOffRetry
	// OpenBMC sets the reset time when it accepts the command, and again when the power drops.
	reset := last.reportsReset() && e.reportsReset() && e.Hints.LastReset.Sub(last.Hints.LastReset).Abs() > p.PowerOffRetry
	switch unread := e.AskedAt.Sub(latest(po.EndedAt, c.lastReadAt())); {
	case s.reportsPower(e) && wasOff:
		po.Doubt = "the machine had power again at " + clock(e.AskedAt) + ", after it had read Off"
	case s.reportsPower(e) && overdue && e.Power != PoweringOff:
		po.Doubt = fmt.Sprintf("the machine still had power more than %s after the command", p.PowerOffRetry)
	case !e.SaysOff():
	case unread > maxUnread:
		po.Doubt = fmt.Sprintf("the machine's power state was unknown for %s after the command", unread.Round(time.Second))
	case wasOff && reset:
		po.Doubt = "the machine's reset time changed after it had read Off"
	}
}

// lastReadAt returns when any provider last reported a power state, or zero.
func (c *Case) lastReadAt() (at time.Time) {
	for i := range c.Histories {
		e, _ := c.Histories[i].lastPowerReading()
		at = latest(at, e.AnsweredAt)
	}
	return at
}
