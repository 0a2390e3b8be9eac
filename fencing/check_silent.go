package fencing

import (
	"slices"
	"time"
)

// hostSilent reports whether every condition for skipping the waits before a power-off is met (S5).
func (k *checker) hostSilent() bool {
	c, n := &k.c, &k.o.Node
	enabled := k.p.PowerOffWhenSilent && k.p.Mode == Fence
	alone := c.Boot.FullWait == "" && k.uninterrupted()
	announced := n.Draining() || n.ShuttingDown || c.Boot.Drained || !c.ShutdownAt.IsZero()
	restarted := !c.RestartedAt.IsZero() && !k.watchdogArmed()
	if !enabled || !alone || announced || restarted {
		return false
	}
	counted := c.AutoPowerOffAt.Equal(c.PowerOff.IntendedAt)
	others := k.inLastHour(k.o.Health.AutoPowerOffs)
	withinLimit := others < 2 || (others+1)*100 <= k.o.Cluster.Nodes
	return k.portSilent() && k.agentSilent() && counted && withinLimit
}

// uninterrupted reports whether the node failed alone, and no pause or outage has ended since.
func (k *checker) uninterrupted() bool {
	return k.o.Cluster.RecentlyFailed <= 1 && k.interruptedUntil().Before(k.o.Lease.SeenAt)
}

// inLastHour counts the times that are less than an hour ago.
func (k *checker) inLastHour(times []time.Time) (n int) {
	for _, at := range times {
		if k.o.Now.Sub(at) < time.Hour {
			n++
		}
	}
	return n
}

// portSilent reports whether the host has stopped answering on the network.
func (k *checker) portSilent() bool {
	port := &k.o.Port
	return port.NotSilent == "" && port.Reference && k.probedThroughout(port.SilentSince, port.SilentAt)
}

// probedThroughout reports whether a run of probes is long and recent enough, and describes a boot without further heartbeats.
func (k *checker) probedThroughout(first, last time.Time) bool {
	n, port := &k.o.Node, &k.o.Port
	gone := n.Ready == ReadyUnknown && k.o.Lease.RenewedAt.Equal(k.c.LeaseRenewedAt)
	verified := port.VerifiedBootID != "" && port.VerifiedBootID == n.BootID
	fresh := k.o.Now.Sub(last) <= k.p.Freshness+k.p.PowerOffTimeout
	return gone && verified && fresh && !last.Before(first.Add(SilentFor))
}

// watchdogArmed reports whether the node's last boot ended with its watchdog armed, which explains a restart.
func (k *checker) watchdogArmed() bool {
	return slices.ContainsFunc(k.o.Sources, func(s Source) bool {
		e, read := k.newest(s)
		if !s.Watchdog || !read {
			return false
		}
		armed := e.Watchdog.Uncovered == "" && e.Watchdog.Bound > 0
		return armed && e.Watchdog.BootID == k.o.Node.BootID
	})
}

// agentSilent reports whether the node has no watchdog provider, or its readings show no new renewal by the agent.
func (k *checker) agentSilent() bool {
	for _, s := range k.o.Sources {
		if !s.Watchdog || s.Unaddressed != "" {
			continue
		}
		if e, read := k.newest(s); !read || e.Failed() {
			return false
		}
		renewals := map[time.Time]bool{}
		for _, e := range k.c.History(s.Provider).Readings {
			if at := e.Watchdog.RenewedAt; !at.IsZero() {
				renewals[at.UTC()] = true
			}
		}
		if len(renewals) > 1 {
			return false
		}
	}
	return true
}
