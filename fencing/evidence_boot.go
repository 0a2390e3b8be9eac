package fencing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Starts is what is known of a machine's earlier restarts, by one provider. Bare metal needs 3 to 10
// minutes from its reset until its kubelet speaks, and looks all that time like a machine that hangs (S5).
type Starts struct {
	// BootID is the boot in which the provider last told of a reset, and Reset when that was, by the
	// provider's clock.
	BootID string
	Reset  time.Time
	// Tells: the provider was seen to tell of a restart.
	Tells bool
	// Unsteady: the time changes without a restart, as where it is that of the last change of power.
	Unsteady bool
	// Took is the longest that a start was seen to take.
	Took time.Duration
}

// Learn takes in a reading of a machine in the boot that its node has reported: while the node is well, or
// while the machine is off.
func (k Starts) Learn(bootID string, r Reading) Starts {
	reset := r.Hints.LastReset
	if bootID == "" || r.Failed() || reset.Before(minResetTime) {
		return k
	}
	changed := !k.Reset.IsZero() && !reset.Equal(k.Reset)
	if k.BootID == bootID {
		k.Unsteady = k.Unsteady || changed
	} else if k.BootID != "" {
		k.Tells = changed
	}
	k.Tells = k.Tells && !k.Unsteady
	k.BootID = bootID
	k.Reset = reset
	return k
}

// longestStart is above what any machine needs: what took longer was switched off meanwhile, unseen.
const longestStart = 30 * time.Minute

// startTook is how long the machine has needed at most, from when it was last heard of, or called off, until
// its node was back; zero when that says nothing of a start.
func (d *decider) startTook() time.Duration {
	since := d.c.OpenedAt.Add(-d.p.SuspectAfter)
	back := d.backSince()
	if back.IsZero() {
		back = d.o.Now
	}
	for _, w := range d.c.Witnesses {
		for _, e := range w.Readings {
			if e.SaysOff() {
				since = latest(since, e.AskedAt)
			}
		}
	}
	if took := back.Sub(since); took > 0 && took <= longestStart {
		return took
	}
	return 0
}

// hang tells whether a machine that is on has certainly not restarted since its node fell silent: its
// provider was seen to tell of a restart, and tells of none now.
func (k Starts) hang(e Evidence, bootID string) bool {
	return k.Tells && k.BootID == bootID && e.Power == On && !e.Failed() && e.Hints.LastReset.Equal(k.Reset)
}

// restarted reports whether the machine was reset after its node failed, and whether its provider's reset time can tell.
// The provider's clock may be wrong, so a change since the node was healthy counts for more than the time itself.
func (d *decider) restarted() (restarted, known bool) {
	e, _ := d.c.Deciding()
	var before Starts
	for _, s := range d.o.Sources {
		if s.Provider == e.Provider {
			before = s.Starts
		}
	}
	switch reset := e.Hints.LastReset; {
	case reset.Before(minResetTime), before.Unsteady:
	case before.BootID != "" && before.BootID == d.c.boot():
		return !reset.Equal(before.Reset), true
	case reset.Before(e.AnsweredAt.Add(resetLag)):
		return reset.After(d.c.OpenedAt), true
	}
	return false, false
}

// starting tells whether a machine says itself that its firmware is at work. What comes after that stays
// so on some machines when all has long started (Redfish ComputerSystem.BootProgress.LastState, DSP0268).
func (h Hints) starting() bool {
	return strings.HasSuffix(h.BootProgress, "InitializationStarted") || h.BootProgress == "PCIResourceConfigStarted" || h.BootProgress == "SetupEntered"
}

// startWithin returns how long the machine may need from a reset to its kubelet's first heartbeat.
func (d *decider) startWithin() time.Duration {
	within := d.p.StartWithin
	for _, s := range d.o.Sources {
		if within > 0 {
			within = max(within, min(s.Starts.Took, longestStart)*3/2)
		}
	}
	return within
}

// startsUntil returns until when a machine that is on may be booting, and is therefore not powered off (S5). The time
// doubles if the machine is known to have been reset, or its kubelet announced a shutdown. It is zero for a known hang.
func (d *decider) startsUntil() time.Time {
	within := d.startWithin()
	hangs := slices.ContainsFunc(d.o.Sources, func(s Source) bool {
		e, _ := d.c.Witness(s.Provider).Newest()
		return s.Starts.hang(e, d.c.BootID) && !e.Hints.starting()
	})
	until := d.o.Lease.SeenAt.Add(within)
	if !d.c.ShutdownAt.IsZero() {
		until = latest(d.c.ShutdownAt, d.o.Lease.SeenAt).Add(2 * within)
	} else if hangs && d.c.RestartedAt.IsZero() {
		return time.Time{}
	}
	if e, _ := d.c.Deciding(); !d.c.RestartedAt.IsZero() || e.Hints.starting() {
		return latest(until, cmp.Or(d.c.RestartedAt, d.c.Verdict.Since).Add(max(2*within, d.p.PowerOffAfter)))
	}
	return until
}

// HiddenFor is how long nodes that fell silent together, with machines that run, are taken for hidden by a
// broken switch, where they are more than the budget lets power off at once (S6).
const HiddenFor = 10 * time.Minute

// hidden says until when no machine is powered off because more have fallen silent together than the
// budget may power off; zero when they have not. Before Kubernetes detaches their volumes by itself the
// budget is used all the same, for the most urgent (S16).
func (d *decider) networkSuspectedUntil() (until time.Time, why string) {
	n := d.o.Cluster.Lately
	if n <= d.p.Budget.MaxConcurrent || d.c.forced(d.o) {
		return time.Time{}, ""
	}
	until = d.o.Lease.SeenAt.Add(HiddenFor)
	detach := ""
	if at := d.c.Detach.At; !at.IsZero() {
		until = earliest(until, at.Add(-detachMargin))
		detach = "; Kubernetes will detach volumes by itself at " + clock(at)
	}
	return until, fmt.Sprintf("%d nodes became unresponsive together, and their machines are on or unreachable, which suggests a network failure; nodefence will not power them off before %s%s", n, clock(until), detach)
}

// hides tells whether the machine would be powered off if it were not for that.
func (d *decider) networkSuspected() bool {
	until, _ := d.networkSuspectedUntil()
	return d.modeNow() == Fence && d.c.Verdict.Kind.alive() && d.o.Now.Before(until)
}

// lineUp is how long before its time such a case gets into the line for the budget: all come at the same
// moment, and the most urgent has to be known by then.
const queueAhead = 15 * time.Second

// detachMargin is how long before Kubernetes detaches a volume by itself the budget is used: for a
// power-off, its proof and the taint.
const detachMargin = 2 * time.Minute
