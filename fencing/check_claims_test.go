package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestCheckClaimTimeout checks that a claim times out only for the taint, and only after the whole timeout (S8).
func TestCheckClaimTimeout(t *testing.T) {
	claims := []fencing.Claim{{By: "medik8s-maintenance"}}
	p, c, o := tainting(t)
	o.Node.Claims, c.ProvedOffAt = claims, o.Now.Add(-p.ClaimTimeout)
	if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
		t.Fatalf("refused after the timeout: %v", got)
	}
	for _, v := range []violation{
		{"a second early", "S8", "claims the node", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.ProvedOffAt = c.ProvedOffAt.Add(time.Second)
		}},
		{"never proved", "S8", "claims the node", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.ProvedOffAt = time.Time{} }},
		{"no timeout", "S8", "claims the node", func(p *fencing.Policy, _ *fencing.Case, _ *fencing.Observation) { p.ClaimTimeout = 0 }},
		{"only confirmed", "S8", "claims the node", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
			c.Verdict.Reason = fencing.ReasonConfirmedOff
		}},
	} {
		v.try(t, p, c, o, fencing.ActionTaint)
	}

	p, c, o = poweringOff(t)
	violation{"a power-off", "S8", "claims the node", func(p *fencing.Policy, c *fencing.Case, o *fencing.Observation) {
		o.Node.Claims, c.ProvedOffAt = claims, o.Now.Add(-p.ClaimTimeout)
	}}.try(t, p, c, o, fencing.ActionPowerOff)
}

// TestCheckAnnouncedDeletion checks that such a claim yields only to the failover of a machine that is proved off (S8).
func TestCheckAnnouncedDeletion(t *testing.T) {
	for _, by := range []string{"cluster-autoscaler", "karpenter", "karpenter-before-v1"} {
		claims := []fencing.Claim{{By: by}}
		p, c, o := tainting(t)
		o.Node.Claims = claims
		if got := fencing.Check(p, c, o, fencing.ActionTaint); len(got) != 0 {
			t.Fatalf("%s: got the violations %v, want none", by, got)
		}
		for _, v := range []violation{
			{"never proved", "S8", "claims the node", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) { c.ProvedOffAt = time.Time{} }},
			{"no longer proved", "S8", "claims the node", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
				c.Verdict.Kind = fencing.Unverifiable
			}},
			{"only confirmed", "S8", "claims the node", func(_ *fencing.Policy, c *fencing.Case, _ *fencing.Observation) {
				c.Verdict.Reason = fencing.ReasonConfirmedOff
			}},
			{"a second claim", "S8", "node-drain claims", func(_ *fencing.Policy, _ *fencing.Case, o *fencing.Observation) {
				o.Node.Claims = []fencing.Claim{{By: by}, {By: "node-drain"}}
			}},
		} {
			v.try(t, p, c, o, fencing.ActionTaint)
		}
		for _, action := range []fencing.ActionKind{fencing.ActionPowerOff, fencing.ActionPowerOn, fencing.ActionDeleteNode} {
			violation{action.String(), "S8", "claims the node", func(*fencing.Policy, *fencing.Case, *fencing.Observation) {}}.try(t, p, c, o, action)
		}
	}
}

// The simulator's own check of S8 must accept such a failover too.
func TestAnnouncedDeletionIsNoViolation(t *testing.T) {
	checks := map[string]transcriptCheck{}
	for _, by := range []string{"cluster-autoscaler", "karpenter", "karpenter-before-v1"} {
		checks[by] = transcriptCheck{"node claimed=" + by + "; machine loses-power; run 3m", "node    tainted", "WRONG"}
	}
	checkTranscripts(t, "policy mode=Confirm", checks)
}
