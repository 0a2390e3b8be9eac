package fencing

import (
	"cmp"
	"fmt"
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
	// Unsteady. No decision uses it, because some providers report cold starts but not reboots.
	Tells bool `json:"Tells"`
	// Unsteady is set if the reset time has changed within one boot, for example because it records
	// any power change.
	Unsteady bool `json:"Unsteady"`
	// Took is the duration of the latest observed boot.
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

// longestStart exceeds any real boot time.
const longestStart = 30 * time.Minute

// learnBootTime records how long the machine took to boot. It returns a message suffix if that is more than nodefence
// would wait. Such a time may include maintenance or a hang, and then counts in full only if the boot before was as slow.
func (d *decider) learnBootTime() string {
	took := cmp.Or(d.backSince(), d.o.Now).Sub(d.c.Boot.From).Round(time.Second)
	if took <= 0 || took > longestStart || !d.c.Boot.UnseenSince.IsZero() || d.c.Boot.Resumed && took < d.lastBootTime() {
		return ""
	}
	d.started = took
	limit := 2 * d.p.StartWithin
	if limit == 0 || took <= limit {
		return ""
	}
	if (d.o.Node.Draining() || !d.c.knownToBoot()) && d.lastBootTime() < limit {
		d.started = limit
	}
	return fmt.Sprintf("; if %s is the machine's usual boot time, raise powerOff.startWithin", took)
}

func (d *decider) lastBootTime() (took time.Duration) {
	for _, s := range d.o.Sources {
		took = max(took, min(s.Starts.Took, longestStart))
	}
	return took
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
		return reset.After(d.c.failedAt()), true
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
	return min(max(d.p.StartWithin, d.lastBootTime()*3/2), 2*d.p.StartWithin)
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
	return until, fmt.Sprintf("%d nodes became unresponsive together, and their machines are on or unreachable, which suggests a network failure; while that lasts, nodefence will not power them off before %s%s", n, clock(until), detach)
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
