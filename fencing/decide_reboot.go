package fencing

import "slices"

// forgetUnused stops tracking the volumes that a drain has left behind or a restart has unmounted, because no pod is writing
// to them. watchDetach reports those that may still be mounted. It also drops the pods and volumes that have become leftovers.
func (d *decider) forgetUnused() {
	x, w := &d.c.Exposure, &d.o.Workloads
	forget := func(volume string) {
		if i := slices.Index(x.Running, VolumeRef(volume)); i >= 0 {
			x.Running = slices.Concat(x.Running[:i], x.Running[i+1:])
		}
	}
	if len(w.Leftovers) > 0 {
		x.Running = slices.DeleteFunc(slices.Clone(x.Running), func(entry Ref) bool { return slices.Contains(w.Leftovers, entry) })
	}
	if d.drained() {
		for _, volume := range w.Attachments {
			forget(volume)
		}
	}
	for _, v := range w.Volumes {
		if d.unmounted(v) {
			forget(v.Name)
		}
	}
}

// unmounted reports whether nothing can be writing to the volume: the kubelet itself stopped its pods, and the machine has
// restarted since. Without the restart, the file system may still be mounted (S16).
func (d *decider) unmounted(v Volume) bool {
	x := &d.c.Exposure
	removed := func(entry Ref) bool { return !slices.Contains(d.o.Workloads.Exclusive, entry) }
	return x.Restarted && v.unused() && !x.splitBrain() && !slices.ContainsFunc(x.Running, removed)
}

// sawRestart reports whether the readings show that the machine has restarted since its last heartbeat.
func (d *decider) sawRestart() bool {
	e, _ := d.c.VerdictReading()
	history := d.c.History(e.Provider)
	if history == nil || !d.c.Verdict.Kind.alive() || e.Power != On {
		return false
	}
	if restarted, reliable := d.restarted(); restarted || (e.reportsReset() && !e.Hints.ResetLags) {
		return restarted && reliable && d.restartCorroborated(history)
	}
	// A BMC that restarts can report a running machine as off. It usually fails some readings too, but that is too weak a
	// safeguard if a pod may still be writing.
	off := func(r *Evidence) bool { return r.SaysOff() && r.Match == e.Match }
	// Later readings displace those failures, so a full history counts only with its first On, and if the path had no recent trouble.
	complete := len(history.Readings) < MaxReadings || slices.Contains(d.readDown, history.Provider)
	return complete && history.any(off) && !history.any((*Evidence).Failed) && !d.forceDeleted()
}

// restartCorroborated reports whether anything but the reset time suggests a restart. OpenBMC changes that time even for a request
// that the host ignores (S16, S18).
func (d *decider) restartCorroborated(history *PathHistory) bool {
	pods := &d.o.Workloads
	emptied := d.o.Node.Draining() && pods.Known && pods.Idle == len(pods.Leaving)
	announced := emptied || !d.c.ShutdownAt.IsZero()
	newest, _ := history.Newest()
	booted := func(e *Evidence) bool {
		progressed := e.Hints.BootProgress != "" && newest.Hints.BootProgress != "" && e.Hints.BootProgress != newest.Hints.BootProgress
		return e.Match == newest.Match && (e.SaysOff() || e.Hints.starting() || progressed)
	}
	return announced || d.describeSuccessor() != "" || history.any(booted)
}
