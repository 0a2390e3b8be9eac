package fencing

import (
	"slices"
	"time"
)

// Automatic power-offs have a limit per hour in the cluster, whatever their cause (S5). A backup job may freeze one guest after
// another, and a fault that a workload causes follows that workload to the next machine. Beyond the limit, a page precedes each
// power-off, and Policy.PowerOffWhenSilent skips no wait. Policy.PowerOffWhenBroken also has a limit of its own.

const (
	// shortcutWindow is the period to which the limits apply.
	shortcutWindow = time.Hour
	// maxBrokenPowerOffs is the limit of Policy.PowerOffWhenBroken.
	maxBrokenPowerOffs = 1
	// hourlyLimit is the limit of all automatic power-offs, unless 1% of the nodes is more.
	hourlyLimit = 2
)

// nextShortcut returns when a shortcut with these earlier power-offs is back within its limit, or zero if it is not at the limit.
func nextShortcut(earlier []time.Time, limit int) time.Time {
	if len(earlier) < limit {
		return time.Time{}
	}
	return slices.SortedFunc(slices.Values(earlier), time.Time.Compare)[len(earlier)-limit].Add(shortcutWindow)
}

// NextSilentPowerOff returns when Policy.PowerOffWhenSilent may skip its waits again in a cluster with that many nodes, or zero if
// the earlier power-offs are too few to limit it.
func NextSilentPowerOff(earlier []time.Time, nodes int) time.Time {
	return nextShortcut(earlier, max(hourlyLimit, nodes/100))
}

func (d *decider) nextSilentPowerOff() time.Time {
	return NextSilentPowerOff(d.o.Health.AutoPowerOffs, d.o.Cluster.Nodes)
}

func (d *decider) nextBrokenPowerOff() time.Time {
	return nextShortcut(d.o.Health.BrokenPowerOffs, maxBrokenPowerOffs)
}

// beyondHourlyLimit reports whether a page must precede the case's first power-off.
func (d *decider) beyondHourlyLimit() bool {
	_, asked := d.c.validRequest(RequestPowerOff, d.o)
	return !asked && d.c.PowerOff.Attempts == 0 && d.before(d.nextSilentPowerOff())
}

func (d *decider) describeLimit() string {
	return "automatic power-offs have reached their hourly limit until " + clock(d.nextSilentPowerOff()) + ", so look for a common cause with nodefence history; "
}

// holdForPage delays a power-off beyond the limit, and returns true, if no wait has left the time to deliver a page.
func (d *decider) holdForPage() bool {
	due := d.pageDeliveredBy()
	if !d.beyondHourlyLimit() || d.reached(due) {
		return false
	}
	reason := ReasonPowerOffWaits
	if d.c.Live {
		reason = ReasonBroken
	}
	d.c.Boot.Limited, d.powerOffDue = true, due
	d.holdAt(rankStep, reason, d.describeLimit()+"nodefence is about to power off the machine")
	return true
}

// recordShortcut counts the power-off that the case is about to intend against the limits, unless it was requested. It returns a
// message suffix that names the shortcut that permits it, if one does.
func (d *decider) recordShortcut() string {
	_, asked := d.c.validRequest(RequestPowerOff, d.o)
	if !asked {
		d.c.AutoPowerOffAt = d.o.Now
	}
	due, dead := d.deadKubeletDue()
	switch {
	case d.c.Live && !d.liveRequested():
		d.c.BrokenPowerOffAt = d.o.Now
		return " (powerOff.whenBroken)"
	case asked:
	case d.hostSilent():
		return "; its kubelet's port has been silent since " + timeOfDay(d.o.Port.SilentSince) + " (powerOff.whenSilent)"
	case dead && d.reached(due):
		d.c.BrokenPowerOffAt = d.o.Now
		return "; its host answers, but its kubelet has not since " + timeOfDay(d.o.Port.RefusedSince) + " (powerOff.whenBroken)"
	}
	return ""
}
