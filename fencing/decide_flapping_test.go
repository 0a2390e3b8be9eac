package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestFlappingWarningReturnsWithTheEndOfAStorm(t *testing.T) {
	p, c := hung()
	p.StartWithin, c.Failures = 5*time.Minute, 3
	c = decideAfterOn(p, c, 60, func(o *fencing.Observation) {
		o.Cluster.NotReady, o.Cluster.RecentlyFailed = o.Cluster.Nodes, o.Cluster.Nodes
	}).Case
	if c.Hold.Reason != fencing.ReasonStorm {
		t.Fatalf("got the hold %q during the storm, want Storm", c.Hold.Reason)
	}
	if got := decideAfterOn(p, c, 70, nil).Case.Hold.Reason; got != fencing.ReasonFlapping {
		t.Errorf("got the hold %q after the storm, want NodeFlapping", got)
	}
}

// A leader can stop after it has created a case, and before it has stored the status with the count.
func TestCaseWithoutAStatusContinuesTheRowOfFailures(t *testing.T) {
	p, c := hung()
	for back, want := range map[time.Duration]int{time.Minute: 2, 20 * time.Minute: 0} {
		got := decideAfterOn(p, c, 60, func(o *fencing.Observation) { o.Health.Failures, o.Health.RecoveredAt = 2, c.OpenedAt.Add(-back) }).Case.Failures
		if got != want {
			t.Errorf("%s after the last failure: got %d earlier failures, want %d", back, got, want)
		}
	}
}

// The kubelet never stops its heartbeats, so one case covers the node's failures for longer than 15 minutes.
func TestFlappingWarningCoversANodeThatBreaksLater(t *testing.T) {
	p, c := hung()
	c.Failures, c.Live, c.NotReadySince = 3, true, at(1000)
	c.Hold = fencing.Hold{Reason: fencing.ReasonFlapping, Since: at(600), AlertedAt: at(600)}
	broken := func(o *fencing.Observation) {
		o.Node.Ready, o.Health.BrokenSince = fencing.ReadyFalse, at(1000)
		o.Lease.RenewedAt, o.Lease.SeenAt = o.Now, o.Now
	}
	for second, want := range map[float64]fencing.Reason{1100: fencing.ReasonFlapping, 1950: fencing.ReasonBroken} {
		if got := decideAfterOn(p, c, second, broken).Case.Hold.Reason; got != want {
			t.Errorf("at %v s: got the hold %q, want %s", second, got, want)
		}
	}
}
