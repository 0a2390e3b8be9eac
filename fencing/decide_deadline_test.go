package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// The view stays stale, so only the deadline can page. The node's last heartbeat was at 0 s, and it became NotReady at 50 s.
func TestDeadlineDoesNotDependOnTheFormerLeadersClock(t *testing.T) {
	for name, k := range map[string]struct {
		skew time.Duration
		// startedAt is when this replica began to watch, in seconds.
		startedAt float64
	}{
		"a standby, after a leader that was behind": {skew: -10 * time.Minute},
		"a standby, after a leader that was ahead":  {skew: 10 * time.Minute},
		"a replica that has just started":           {startedAt: 100},
	} {
		observe := func(second float64) fencing.Observation {
			o := unresponsive(second)
			o.Cluster.Nodes = 0
			o.Lease.SeenAt, o.Node.NotReadySeenAt = at(k.startedAt), at(max(50, k.startedAt))
			return o
		}
		c := fencing.Decide(policy(), fencing.Case{}, observe(100)).Case
		c.NotReadySince = at(50).Add(k.skew)
		for _, second := range []float64{101, 219, 220} {
			c = fencing.Decide(policy(), c, observe(second)).Case
			if got := c.Hold.Reason == fencing.ReasonOverdue; got != (second == 220) {
				t.Errorf("%s: got the hold %q at %v s, want FailoverOverdue from 220 s", name, c.Hold.Reason, second)
			}
		}
	}
}
