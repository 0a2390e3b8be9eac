package fencing

import (
	"slices"
	"time"
)

// With Policy.PowerOffWhenSilent, a host that has stopped answering on its kubelet's port is powered off without the usual
// waits (S5). Silence proves nothing about the machine. It only advances the power-off, which the usual proof follows.

// promptInterval is the time between readings just after a power-off.
const promptInterval = time.Second

// ProbesPort reports whether each reading of the machine should come with a probe of the kubelet's port.
func (c *Case) ProbesPort(p *Policy) bool {
	untainted := c.State == Suspected || c.State == PoweringOffMachine
	maySkipWait := c.Boot.FullWait == "" || (p.PowerOffWhenBroken && c.Boot.NotBroken == "")
	enabled := p.PowerOffWhenSilent && p.Mode == Fence
	awaitsFailover := !c.Live && untainted
	return enabled && awaitsFailover && maySkipWait
}

// trackSilence records the first event that rules out each shortcut, so that the next leader knows of it too.
func (d *decider) trackSilence() {
	if d.c.State != Suspected && d.c.State != PoweringOffMachine {
		return
	}
	b, probed := &d.c.Boot, d.c.ProbesPort(&d.p)
	if b.NotBroken == "" { // The configuration may enable the shortcut later.
		b.NotBroken = d.whyKubeletMayReturn()
	}
	if b.FullWait != "" {
		return
	}
	b.FullWait = d.whyFullWait()
	if probed && b.FullWait != "" && d.c.Verdict.Kind.alive() {
		d.note(Info, ReasonPoweredOn, "powerOff.whenSilent does not apply, because "+b.FullWait)
	}
}

func (d *decider) whyFullWait() string {
	switch why, _ := d.interruption(); {
	case why != "":
		return why
	case !d.p.PowerOffWhenSilent:
	case d.o.Port.NotSilent != "":
		return "the kubelet's port is not silent: " + Truncate(d.o.Port.NotSilent, MaxRawLength)
	case d.dumped():
		return reportedDump
	case slices.ContainsFunc(d.c.Histories, agentRenewed):
		return "the node's watchdog agent is renewing its Lease"
	}
	return ""
}

const reportedDump = "the machine has reported a crash dump"

// dumped reports whether the machine has reported a crash dump during this failure.
func (d *decider) dumped() bool { return d.o.Node.DumpSeenAt.After(d.c.failedAt()) }

// agentRenewed reports whether the readings show more than one renewal by a watchdog agent.
func agentRenewed(history PathHistory) bool {
	newest, _ := history.Newest()
	return history.any(func(e *Evidence) bool {
		a, b := e.Watchdog.RenewedAt, newest.Watchdog.RenewedAt
		return !a.IsZero() && !b.IsZero() && !a.Equal(b)
	})
}

// hostSilent reports whether the waits before a power-off are skipped.
func (d *decider) hostSilent() bool {
	agentUnknown := func(s Source) bool {
		e, read := d.c.History(s.Provider).Newest()
		return s.Watchdog && s.Unaddressed == "" && (!read || e.Failed())
	}
	switch {
	case !d.portSilent(), d.c.Boot.FullWait != "", d.o.Node.Draining(), d.mayRebootOnPurpose():
		return false
	case slices.ContainsFunc(d.o.Sources, agentUnknown):
		return false
	}
	return d.reached(d.nextSilentPowerOff())
}

// portSilent reports whether the host has stopped answering on the network.
func (d *decider) portSilent() bool {
	port := &d.o.Port
	lasts := port.SilentAt.Sub(port.SilentSince) >= SilentFor && d.o.Now.Sub(port.SilentAt) <= d.p.Freshness
	return d.probesApply() && port.NotSilent == "" && port.Reference && lasts
}

// probesApply reports whether the probes describe the node's boot, and its kubelet has sent no heartbeat since they began.
func (d *decider) probesApply() bool {
	n := &d.o.Node
	verified := n.BootID != "" && d.o.Port.VerifiedBootID == n.BootID
	return d.c.ProbesPort(&d.p) && n.Ready == ReadyUnknown && verified && d.o.Lease.RenewedAt.Equal(d.c.LeaseRenewedAt)
}

// mayRebootOnPurpose reports whether a reboot was announced, or a restart was seen that the watchdog does not explain. An armed
// watchdog resets every hung or isolated machine, and an orderly reboot disarms it first.
func (d *decider) mayRebootOnPurpose() bool {
	armed := func(history PathHistory) bool {
		e, _ := history.Newest()
		return e.Watchdog.Bound > 0 && e.Watchdog.BootID == d.o.Node.BootID
	}
	return !d.c.ShutdownAt.IsZero() || d.c.Boot.Drained || (!d.c.RestartedAt.IsZero() && !slices.ContainsFunc(d.c.Histories, armed))
}

// awaitsOwnPowerOff reports whether the machine should be read every promptInterval, so that the proof starts promptly.
func (d *decider) awaitsOwnPowerOff() bool {
	return d.p.PowerOffWhenSilent && d.c.State == PoweringOffMachine && d.within(d.c.PowerOff.IntendedAt, d.p.PowerOffRetry)
}
