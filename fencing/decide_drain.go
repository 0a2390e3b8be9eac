package fencing

import (
	"slices"
	"strings"
	"time"
)

// drained reports whether the node's drain is complete: the node is cordoned, and its kubelet has stopped every pod that
// had to leave. That announces a reboot (S5, S14, S16). Volumes may still be attached, because a drain does not wait for them.
func (d *decider) drained() bool {
	w, x := &d.o.Workloads, &d.c.Exposure
	hadToLeave := func(entry string) bool {
		pod, is := strings.CutPrefix(entry, "pod ")
		return is && (d.p.TaintEffect == NoSchedule || !slices.Contains(w.Staying, pod)) // Under NoSchedule, every pod stays.
	}
	if !d.o.Node.Draining() || !w.Known || w.Idle < len(w.Leaving) || slices.ContainsFunc(w.Exclusive, hadToLeave) {
		return false
	}
	return !d.forceDeleted() && !x.splitBrain() && !slices.ContainsFunc(x.Running, hadToLeave)
}

// forceDeleted reports whether a running pod with a volume was deleted so shortly before the last heartbeat, or after it, that its kubelet
// may not have stopped it.
func (d *decider) forceDeleted() bool {
	return d.c.Exposure.ForceDeleted || d.o.Health.ForceDeletedAt.After(d.o.Lease.SeenAt.Add(-unmountWait))
}

// trackDrain stores what the next leader could not observe.
func (d *decider) trackDrain() {
	if x := &d.c.Exposure; !x.ForceDeleted && d.forceDeleted() {
		x.ForceDeleted, x.Restarted = true, false // A restart now needs better evidence; see sawRestart.
	}
	d.c.Boot.Drained = d.c.Boot.Drained || d.drained()
}

// awaitsDrainedNode reports whether a drained node is still expected back, so that its absence is no reason for a warning
// (S14). The wait covers a boot, and the forced detach that frees its workloads.
func (d *decider) awaitsDrainedNode() bool {
	beingFenced := !d.c.untouched() || d.o.Node.Taint.Present || d.fencingRequested()
	if !d.drained() || beingFenced || d.c.Live || len(d.o.Workloads.Kept) > 0 {
		return false
	}
	return d.rebootExpected()
}

// rebootExpected reports whether the wait for a drained node is in progress.
func (d *decider) rebootExpected() bool {
	until := d.c.NotReadySince.Add(max(2*d.startWithin(), unmountWait+time.Minute))
	d.wake(until)
	return d.o.Now.Before(until)
}
