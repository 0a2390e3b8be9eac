package story

import (
	"fmt"
	"time"
)

// Timing is how fast a world runs.
type Timing struct {
	// GracePeriod is the node-monitor-grace-period, and MonitorPeriod how often that is looked
	// at; Lease the kubelets' lease duration, of which they renew every quarter.
	GracePeriod   time.Duration
	MonitorPeriod time.Duration
	Lease         time.Duration
	// StatusEvery is how often the kubelets look at their nodes' state; zero for their default.
	StatusEvery time.Duration
	// ShutdownGrace is the kubelets' shutdownGracePeriod; zero where they notice no orderly shutdown.
	ShutdownGrace time.Duration
	// CycleOff is how long a power cycle reads Off. Less than Hold.
	CycleOff time.Duration
	// Boot is how long a machine boots: longer than GracePeriod, so that a reboot
	// makes its node NotReady.
	Boot time.Duration

	SuspectAfter, Hold, HoldAfterPowerOff, HoldDomain, Freshness, Interval, ReadTimeout time.Duration

	HoldAfter, PowerOffAfter, PowerOffTimeout, PowerOffRetry time.Duration
	// StartWithin is longer than Boot: no machine is powered off that only starts.
	StartWithin        time.Duration
	StableFor, MaxWait time.Duration
	// Fast: nodefence does not wait for Kubernetes.
	Fast bool
	// Watch is how often the machines of healthy nodes are read; zero for never.
	Watch time.Duration
	// LeaderLease is the leader's lease; a killed leader's successor waits for it.
	LeaderLease, LeaderRenew, LeaderRetry time.Duration
}

// Shortened is for watching and for tests: everything in the right order, about
// four times as fast.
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

// Defaults are Kubernetes' and nodefence's own defaults.
func Defaults() Timing {
	return Timing{
		GracePeriod: 50 * time.Second, MonitorPeriod: 5 * time.Second, Lease: 40 * time.Second, CycleOff: 15 * time.Second, Boot: 75 * time.Second,
		SuspectAfter: 0, Hold: 30 * time.Second, HoldAfterPowerOff: 10 * time.Second, HoldDomain: 2 * time.Minute, Freshness: 10 * time.Second,
		Interval: 5 * time.Second, ReadTimeout: 8 * time.Second,
		HoldAfter: 15 * time.Second, PowerOffAfter: 60 * time.Second, PowerOffTimeout: 15 * time.Second, PowerOffRetry: 30 * time.Second,
		StartWithin: 5 * time.Minute,
		StableFor:   30 * time.Second, MaxWait: 5 * time.Minute,
		LeaderLease: 30 * time.Second, LeaderRenew: 20 * time.Second, LeaderRetry: 3 * time.Second,
	}
}

// suspected is after how long a silence the machine is read: kubelets renew their Lease every
// quarter of its duration.
func (t Timing) suspected() time.Duration { return max(t.SuspectAfter, t.Lease*3/8) }

// String says the figures that matter to a reader of the timeline.
func (t Timing) String() string {
	return fmt.Sprintf(`  Kubernetes marks a node NotReady after %s without a heartbeat.
  nodefence starts polling the node's machine after %s without a heartbeat.
  The proof window is %s, with at least 3 Off readings. A simulated power cycle reads Off for %s.
  nodefence removes the taint after the node has been Ready for %s.`,
		t.GracePeriod, t.suspected(), t.Hold, t.CycleOff, t.StableFor)
}
