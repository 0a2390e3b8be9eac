package fencing_test

import (
	"slices"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// A request despite heartbeats overrides nothing but the heartbeats, in Decide and in Check.
func TestLiveRequestOverridesOnlyHeartbeats(t *testing.T) {
	request := fencing.Request{ID: "1", Kind: fencing.RequestPowerOff, At: at(0), LiveBootID: "boot-1"}
	observe := func(second float64) fencing.Observation {
		o, r := unresponsive(second+0.1), reading(second, fencing.On)
		o.Node.Ready, o.Cluster.NotReady, o.Sources[0].Reading = fencing.ReadyTrue, 0, &r
		o.Lease.RenewedAt, o.Lease.SeenAt = at(second), at(second)
		o.Requests, o.RereadRequests = []fencing.Request{request}, []fencing.Request{request}
		return o
	}
	p := policy()
	opened := fencing.Decide(p, fencing.Case{}, observe(0)).Case
	intended := fencing.Decide(p, opened, observe(1)).Case
	if got := fencing.Check(p, intended, observe(2), fencing.ActionPowerOff); len(got) > 0 {
		t.Fatalf("got the violations %v, want none", got)
	}
	for name, k := range map[string]struct {
		rule   string
		change func(*fencing.Observation)
	}{
		"another machine":   {"S3", func(o *fencing.Observation) { o.Sources[0].Reading.Identity.UUID = otherUUID }},
		"another boot":      {"S5", func(o *fencing.Observation) { o.Node.BootID = "boot-2" }},
		"a pause":           {"S5", func(o *fencing.Observation) { o.Node.Paused = "maintenance" }},
		"a storm":           {"S6", func(o *fencing.Observation) { o.Cluster.StormSeenAt = at(-10) }},
		"one node too many": {"S6", func(o *fencing.Observation) { o.Cluster.NotReady = 4 }},
		"no quorum":         {"S7", func(o *fencing.Observation) { o.Node.ControlPlane = true }},
		"the leader's node": {"S8", func(o *fencing.Observation) { o.Node.HostsController = true }},
		"a claim":           {"S8", func(o *fencing.Observation) { o.Node.Claims = []fencing.Claim{{By: "karpenter"}} }},
	} {
		o := observe(2)
		k.change(&o)
		if has(fencing.Decide(p, opened, o), fencing.ActionPowerOff) {
			t.Errorf("%s: got a power-off from Decide, want none", name)
		}
		if got := fencing.Check(p, intended, o, fencing.ActionPowerOff); !slices.ContainsFunc(got, func(v fencing.Violation) bool { return v.Rule == k.rule }) {
			t.Errorf("%s: got the violations %v, want %s", name, got, k.rule)
		}
	}
}
