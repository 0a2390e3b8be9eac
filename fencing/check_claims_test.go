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
		{"a second early", "S8", "claims the node", func(_ pol, c cas, _ obse) { c.ProvedOffAt = c.ProvedOffAt.Add(time.Second) }},
		{"never proved", "S8", "claims the node", func(_ pol, c cas, _ obse) { c.ProvedOffAt = time.Time{} }},
		{"no timeout", "S8", "claims the node", func(p pol, _ cas, _ obse) { p.ClaimTimeout = 0 }},
		{"only confirmed", "S8", "claims the node", func(_ pol, c cas, _ obse) { c.Verdict.Reason = fencing.ReasonConfirmedOff }},
	} {
		v.try(t, p, c, o, fencing.ActionTaint)
	}

	p, c, o = poweringOff(t)
	violation{"a power-off", "S8", "claims the node", func(p pol, c cas, o obse) {
		o.Node.Claims, c.ProvedOffAt = claims, o.Now.Add(-p.ClaimTimeout)
	}}.try(t, p, c, o, fencing.ActionPowerOff)
}
