package fencing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Starts is what one provider has shown about a machine's earlier restarts. A physical server needs
// 3 to 10 minutes from a reset to its first heartbeat, and looks hung for all that time (S5).
type Starts struct {
	// BootID is the boot in which the provider last reported a reset time, and Reset is that time,
	// by the provider's clock.
	BootID string    `json:"BootID"`
	Reset  time.Time `json:"Reset"`
	// Tells is set if the reset time changed with the last reboot. It is never set together with
	// Unsteady.
	Tells bool `json:"Tells"`
	// Unsteady is set if the reset time has changed within one boot, for example because it records
	// any power change.
	Unsteady bool `json:"Unsteady"`
	// Took is the longest observed boot time.
	Took time.Duration `json:"Took"`
}

// Learn returns the record updated with a reading. The node must be healthy in the given boot, or
// its machine off.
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

// longestStart exceeds any real boot time. A machine that took longer was off for a while,
// unobserved.
const longestStart = 30 * time.Minute

// startTook returns an upper bound of the boot time, from the last heartbeat or Off reading until
// the node was back. It returns zero if the result is implausible.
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

// hang reports whether a running machine has certainly not restarted since its node failed: its
// provider is known to report restarts, and reports none.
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

// starting reports whether the machine's firmware is booting. Later stages do not count, because
// some machines keep reporting them after the boot (Redfish ComputerSystem.BootProgress.LastState,
// DSP0268).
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

// HiddenFor is how long a network failure is assumed if more nodes fail together than the budget
// may power off concurrently (S6).
const HiddenFor = 10 * time.Minute

// networkSuspectedUntil returns until when that assumption blocks a power-off, and why, or zero.
// The wait ends in time for the most urgent case to use the budget before Kubernetes force-detaches
// its volumes (S16).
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

// networkSuspected reports whether that assumption is blocking the power-off of a running machine.
func (d *decider) networkSuspected() bool {
	until, _ := d.networkSuspectedUntil()
	return d.modeNow() == Fence && d.c.Verdict.Kind.alive() && d.o.Now.Before(until)
}

// queueAhead is how early such a case joins the queue for the budget. The waits end together, and
// the most urgent case must be known by then.
const queueAhead = 15 * time.Second

// detachMargin is the time for a power-off, its proof and the taint, before Kubernetes
// force-detaches a volume.
const detachMargin = 2 * time.Minute
