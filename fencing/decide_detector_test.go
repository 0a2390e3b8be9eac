package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestDetectorRequestsAreAnsweredOnTime keeps a node in one situation, and decides only when Decide asks to. It checks when the
// request is first declined.
func TestDetectorRequestsAreAnsweredOnTime(t *testing.T) {
	const start, never = 100, -1
	for name, tc := range map[string]struct {
		change func(*fencing.Policy, *fencing.Observation)
		hold   fencing.Reason
		after  time.Duration
	}{
		"paused":     {func(_ *fencing.Policy, o *fencing.Observation) { o.Node.Paused = "maintenance" }, fencing.ReasonPaused, time.Minute},
		"cordoned":   {func(p *fencing.Policy, o *fencing.Observation) { p.HoldCordoned, o.Node.Cordoned = true, true }, fencing.ReasonCordoned, time.Minute},
		"no Lease":   {func(_ *fencing.Policy, o *fencing.Observation) { o.Lease = fencing.LeaseFacts{} }, fencing.ReasonLeaseMissing, time.Minute},
		"stale view": {func(_ *fencing.Policy, o *fencing.Observation) { o.Cluster.Nodes = 0 }, fencing.ReasonOverdue, never},
		"no pod is being deleted yet": {func(p *fencing.Policy, o *fencing.Observation) {
			p.TaintEffect, o.Workloads = fencing.NoSchedule, fencing.Workloads{Known: true}
		}, fencing.ReasonNothingLeaving, 10 * time.Minute},
		"Ready without a Lease": {func(_ *fencing.Policy, o *fencing.Observation) {
			o.Node.Ready, o.Lease = fencing.ReadyTrue, fencing.LeaseFacts{}
		}, "", time.Minute},
		// Each decision is a new leader's first.
		"no heartbeat seen yet": {func(_ *fencing.Policy, o *fencing.Observation) {
			o.Node.Ready, o.Lease.SeenAt = fencing.ReadyFalse, o.Now
		}, "", never},
	} {
		t.Run(name, func(t *testing.T) {
			p, c, after := policy(), fencing.Case{}, time.Duration(never)
			for now := at(start); after == never && !now.IsZero() && now.Before(at(start+3600)); {
				o := unresponsive(now.Sub(t0).Seconds())
				o.DetectorRequests = []fencing.DetectorRequest{{By: "a script", At: at(start)}}
				tc.change(&p, &o)
				d := fencing.Decide(p, c, o)
				fenced, declined := fencing.AnswerDetectors(p, d.Case, o)
				if fenced {
					t.Fatal("reported as fenced without a taint")
				}
				if declined {
					after = now.Sub(at(start))
				}
				c, now = d.Case, d.NextAt
			}
			if after != tc.after || c.Hold.Reason != tc.hold {
				t.Errorf("declined after %s and held for %q, want %s and %q", after, c.Hold.Reason, tc.after, tc.hold)
			}
		})
	}
}
