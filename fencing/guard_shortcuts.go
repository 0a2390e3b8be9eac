package fencing

import (
	"slices"
	"time"
)

// Policy.PowerOffWhenSilent and Policy.PowerOffWhenBroken are shortcuts: they power a machine off before anyone is paged. Each has
// a limit per hour in the cluster, whatever the cause (S5). A backup job may freeze one guest after another, and a fault that a
// workload causes follows that workload to the next machine. Beyond its limit, a shortcut leaves the node to the usual waits.

const (
	// shortcutWindow is the period to which the limits apply.
	shortcutWindow = time.Hour
	// maxBrokenPowerOffs is the limit of Policy.PowerOffWhenBroken.
	maxBrokenPowerOffs = 1
	// maxSilentPowerOffs is the limit of Policy.PowerOffWhenSilent, unless 1% of the nodes is more.
	maxSilentPowerOffs = 2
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
	return nextShortcut(earlier, max(maxSilentPowerOffs, nodes/100))
}

func (d *decider) nextSilentPowerOff() time.Time {
	return NextSilentPowerOff(d.o.Health.SilentPowerOffs, d.o.Cluster.Nodes)
}

func (d *decider) nextBrokenPowerOff() time.Time {
	return nextShortcut(d.o.Health.BrokenPowerOffs, maxBrokenPowerOffs)
}

// recordShortcut counts the power-off that the case is about to intend against the shortcut that permits it, if one does. It
// returns a message suffix that names the shortcut. A requested power-off needs none.
func (d *decider) recordShortcut() string {
	_, asked := d.c.validRequest(RequestPowerOff, d.o)
	due, dead := d.deadKubeletDue()
	switch {
	case d.c.Live && !d.liveRequested():
		d.c.BrokenPowerOffAt = d.o.Now
		return " (powerOff.whenBroken)"
	case asked:
	case d.hostSilent():
		d.c.SilentPowerOffAt = d.o.Now
		return "; its kubelet's port has been silent since " + timeOfDay(d.o.Port.SilentSince) + " (powerOff.whenSilent)"
	case dead && !d.o.Now.Before(due):
		d.c.BrokenPowerOffAt = d.o.Now
		return "; its host answers, but its kubelet has not since " + timeOfDay(d.o.Port.RefusedSince) + " (powerOff.whenBroken)"
	}
	return ""
}
