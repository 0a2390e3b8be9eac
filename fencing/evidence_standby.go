package fencing

import "slices"

// A leader that dies with its node leaves the cluster without a leader for about as long as a proof takes. A standby replica
// reads the machine meanwhile. If it becomes the leader, those readings are by its own clock, so they can count towards its
// proof (S1).
//
// They cannot be ordered against what the previous leader stored, because that is by another clock. They therefore count only
// if the order does not matter: every reading, by either controller, is an Off. Otherwise the proof window starts again.

// admitStandby treats the standby's readings as the sources' oldest new readings, if they may count.
func (d *decider) admitStandby() {
	read := func(s Source) bool { return len(s.Standby) > 0 }
	if !slices.ContainsFunc(d.o.Sources, read) {
		return
	}
	d.o.Sources = slices.Clone(d.o.Sources)
	for i, s := range d.o.Sources {
		d.o.Sources[i].Standby = s.withoutExcused(d.p, s.Standby)
	}
	if slices.ContainsFunc(d.o.Sources, d.doubtsStandby) || !d.c.onlyReadOff(d.o.Sources) {
		return
	}
	// The caller gathers the workloads only for an open case.
	d.premature = d.c.State == NoCase
	for i, s := range d.o.Sources {
		if all := slices.Concat(s.Standby, s.newReadings()); len(all) > 0 {
			d.o.Sources[i].Earlier, d.o.Sources[i].Reading = all[:len(all)-1], all[len(all)-1]
		}
	}
}

// onlyReadOff reports whether the case has sent no power command, applied no taint, and found nothing but one unbroken
// streak on each path. A full history may have dropped a reading that was not Off.
func (c *Case) onlyReadOff(sources []Source) bool {
	if (c.State != NoCase && c.State != Suspected && c.State != Tainting) || c.PowerOff.Attempts > 0 {
		return false
	}
	return !slices.ContainsFunc(c.Histories, func(history PathHistory) bool {
		watchdog := slices.ContainsFunc(sources, func(s Source) bool { return s.Provider == history.Provider && s.Watchdog })
		return !watchdog && (history.Streak.Count != len(history.Readings) || len(history.Readings) >= MaxReadings)
	})
}

// doubtsStandby reports whether the source gives a reason not to count any of the standby's readings: one of them is not an
// Off of the node's machine (S2, S3), the kubelet has renewed its Lease since (S4), or other machines read Off too. A path
// with several such machines must be verified throughout the proof window, which a standby does not do (S6). Nor does it
// read a watchdog agent, whose renewals during that window would refute the proof (S11).
func (d *decider) doubtsStandby(s Source) bool {
	if s.Watchdog && s.Unaddressed == "" {
		e, read := d.c.History(s.Provider).Newest()
		return !read || e.Failed() || e.Watchdog.BootID != ""
	}
	return s.Neighbours.Off > 0 || slices.ContainsFunc(s.Standby, func(r *Reading) bool {
		return !s.evidence(*r, nil).countsAsOff(d.p, s) || !d.o.Lease.Exists || !d.o.Lease.SeenAt.Before(r.AskedAt)
	})
}

// noteStandbyTrouble records the trouble that the standby has seen, whether or not its readings count. A BMC that it could not
// reach may have restarted, and needs the long proof window (S1).
func (d *decider) noteStandbyTrouble() {
	for _, s := range d.o.Sources {
		for _, r := range s.Standby {
			for _, other := range d.o.Sources {
				if at := r.TroubleAt(); !at.IsZero() && (other.Provider == s.Provider || s.SameBMC(other)) {
					d.c.ensureHistory(other).noteTrouble(at, false)
				}
			}
		}
	}
}
