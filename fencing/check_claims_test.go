package fencing_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// TestCheckClaimTimeout checks that a claim times out only for the taint, and only after the whole timeout (S8).
func TestCheckClaimTimeout(t *testing.T) {
	claims := []fencing.Claim{{By: "karpenter"}}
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
