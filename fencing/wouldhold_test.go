package fencing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func healthyNode(claims ...fencing.Claim) fencing.Observation {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	return fencing.Observation{
		Now: now, Lease: fencing.LeaseFacts{Exists: true, RenewedAt: now},
		Node: fencing.NodeFacts{Name: "node-1", Exists: true, Ready: fencing.ReadyTrue, HostsController: true, Claims: claims},
	}
}

func TestWouldHold(t *testing.T) {
	cordoned, withoutLease := healthyNode(), healthyNode()
	cordoned.Node.Cordoned = true
	withoutLease.Lease = fencing.LeaseFacts{}
	deletion, drain := fencing.Claim{By: "karpenter", Sign: "a deletion"}, fencing.Claim{By: "node-drain", Sign: "a drain"}
	newLease := fencing.Claim{By: "medik8s-lease", Sign: "a Lease", Since: cordoned.Now}
	for name, k := range map[string]struct {
		mode    fencing.Mode
		state   fencing.CaseState
		o       fencing.Observation
		drained bool
		want    fencing.Reason
		says    string
	}{
		"the leader's node":       {mode: fencing.Fence, o: healthyNode()},
		"a cordon":                {mode: fencing.Confirm, o: cordoned, want: fencing.ReasonCordoned},
		"a cordon while observed": {mode: fencing.Observe, o: cordoned},
		"a drained node":          {mode: fencing.Fence, o: cordoned, drained: true},
		"drained and distrusted":  {mode: fencing.Fence, state: fencing.Distrusted, o: cordoned, drained: true, want: fencing.ReasonContradiction},
		"no Lease":                {mode: fencing.Fence, o: withoutLease, want: fencing.ReasonLeaseMissing},
		"a deletion":              {mode: fencing.Fence, o: healthyNode(deletion)},
		"a deletion and a drain":  {mode: fencing.Fence, o: healthyNode(deletion, drain), want: fencing.ReasonClaimed, says: "a drain"},
		"a claim that is new":     {mode: fencing.Fence, o: healthyNode(newLease), want: fencing.ReasonClaimed, says: "a Lease"},
	} {
		p := fencing.DefaultPolicy()
		p.Mode, p.HoldCordoned = k.mode, true
		if got := fencing.WouldHold(p, k.state, k.o, k.drained); got.Reason != k.want || !strings.HasSuffix(got.Message, k.says) {
			t.Errorf("%s: got the hold %q with %q, want %q and a message that ends with %q", name, got.Reason, got.Message, k.want, k.says)
		}
	}
}

// BenchmarkWouldHold measures what the leader does for every healthy node every 5 seconds.
func BenchmarkWouldHold(b *testing.B) {
	p, o := fencing.DefaultPolicy(), healthyNode()
	p.Mode = fencing.Fence
	b.ReportAllocs()
	for b.Loop() {
		fencing.WouldHold(p, fencing.NoCase, o, false)
	}
}
