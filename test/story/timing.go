package story

import (
	"fmt"
	"time"
)

// Timing holds the timers of Kubernetes, nodefence and the simulated machines.
type Timing struct {
	// GracePeriod is node-monitor-grace-period, and MonitorPeriod is node-monitor-period. Lease is the duration of the
	// node Leases, which kubelets renew after a quarter of it.
	GracePeriod   time.Duration
	MonitorPeriod time.Duration
	Lease         time.Duration
	// StatusEvery is the kubelets' node status update interval, or zero for the default.
	StatusEvery time.Duration
	// ShutdownGrace is the kubelets' shutdownGracePeriod. Zero disables graceful node shutdown.
	ShutdownGrace time.Duration
	// CycleOff is how long a power cycle reads Off. It must be less than Hold.
	CycleOff time.Duration
	// Boot is how long a machine boots: longer than GracePeriod, so that a reboot
	// makes its node NotReady.
	Boot time.Duration

	SuspectAfter, Hold, HoldAfterPowerOff, HoldDomain, Freshness, Interval, ReadTimeout time.Duration

	HoldAfter, PowerOffAfter, PowerOffTimeout, PowerOffRetry time.Duration
	// StartWithin must exceed Boot, so that a booting machine is not powered off.
	StartWithin        time.Duration
	StableFor, MaxWait time.Duration
	// Fast enables taint.fast.
	Fast bool
	// Unattended enables the powerOff settings of init --unattended.
	Unattended bool
	// Watch is how often the machines of healthy nodes are read; zero for never.
	Watch time.Duration
	// LeaderLease is the leader's lease; a killed leader's successor waits for it.
	LeaderLease, LeaderRenew, LeaderRetry time.Duration
}

// Shortened returns timers for demos and tests. They are about four times as fast as the defaults, and preserve the
// order of events.
func Shortened() Timing {
	return Timing{
		GracePeriod: 10 * time.Second, MonitorPeriod: time.Second, Lease: 12 * time.Second, CycleOff: 5 * time.Second, Boot: 14 * time.Second,
		SuspectAfter: 5 * time.Second, Hold: 8 * time.Second, HoldAfterPowerOff: 4 * time.Second, HoldDomain: 32 * time.Second, Freshness: 4 * time.Second,
		Interval: 2 * time.Second, ReadTimeout: 2 * time.Second,
		HoldAfter: 5 * time.Second, PowerOffAfter: 5 * time.Second, PowerOffTimeout: 5 * time.Second, PowerOffRetry: 8 * time.Second,
		StartWithin: 25 * time.Second,
		StableFor:   3 * time.Second, MaxWait: 60 * time.Second,
		LeaderLease: 12 * time.Second, LeaderRenew: 8 * time.Second, LeaderRetry: time.Second,
	}
}

// Defaults returns Kubernetes' own defaults, and nodefence's for Redfish and IPMI.
func Defaults() Timing {
	return Timing{
		GracePeriod: 50 * time.Second, MonitorPeriod: 5 * time.Second, Lease: 40 * time.Second, CycleOff: 15 * time.Second, Boot: 75 * time.Second,
		SuspectAfter: 0, Hold: 45 * time.Second, HoldAfterPowerOff: 10 * time.Second, HoldDomain: 2 * time.Minute, Freshness: 10 * time.Second,
		Interval: 5 * time.Second, ReadTimeout: 8 * time.Second,
		HoldAfter: 15 * time.Second, PowerOffAfter: 60 * time.Second, PowerOffTimeout: 15 * time.Second, PowerOffRetry: 30 * time.Second,
		StartWithin: 5 * time.Minute, Watch: 5 * time.Second,
		StableFor: 30 * time.Second, MaxWait: 5 * time.Minute,
		LeaderLease: 30 * time.Second, LeaderRenew: 20 * time.Second, LeaderRetry: 3 * time.Second,
	}
}

// suspected returns the time from the last heartbeat until nodefence queries the machine. Kubelets renew their Lease
// after a quarter of its duration.
func (t Timing) suspected() time.Duration { return max(t.SuspectAfter, t.Lease*3/8) }

// String describes the timers that a reader of the timeline needs to know.
func (t Timing) String() string {
	return fmt.Sprintf(`  Kubernetes marks a node NotReady after %s without a heartbeat.
  nodefence starts polling the node's machine after %s without a heartbeat.
  The proof window is %s, with at least 3 Off readings. A simulated power cycle reads Off for %s.
  nodefence removes the taint after the node has been Ready for %s.`,
		t.GracePeriod, t.suspected(), t.Hold, t.CycleOff, t.StableFor)
}
