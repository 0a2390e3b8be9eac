package fencing_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// degradedGroup is five nodes in one group. The first has been degraded for exactly the required time.
type degradedGroup struct {
	fencing.DegradedPolicy
	*fencing.DrainCandidate
	counts      fencing.HealthCounts
	nodes       [5]fencing.DrainCandidate
	othersGroup string
}

func newDegradedGroup() *degradedGroup {
	sign := fencing.Sign{Condition: "KernelDeadlock", Status: "True", For: time.Minute}
	w := &degradedGroup{
		DegradedPolicy: fencing.DegradedPolicy{Mode: fencing.Confirm, Signs: []fencing.Sign{sign}, Drain: true, MaxNodes: 1, WellFor: time.Minute},
		counts:         fencing.HealthCounts{Now: at(60), Budget: fencing.DefaultPolicy().Budget},
	}
	for i := range w.nodes {
		w.nodes[i] = fencing.DrainCandidate{Node: fencing.NodeFacts{Name: fmt.Sprint(i), Ready: fencing.ReadyTrue}, Lease: fencing.LeaseFacts{Exists: true, SeenAt: at(60)}, UnhealthyAt: at(0)}
	}
	w.DrainCandidate = &w.nodes[0]
	w.Symptoms = []fencing.Symptom{{Sign: sign, Since: at(0)}}
	return w
}

func TestDrainDecisions(t *testing.T) {
	const none, set, evict, yield, end = fencing.NoDrainAction, fencing.SetCordon, fencing.EvictPods, fencing.YieldCordon, fencing.EndCordon
	claim := []fencing.Claim{{By: "medik8s-lease", Holder: "a"}}
	for _, c := range []struct {
		name   string
		change func(*degradedGroup)
		// The expected actions without a cordon, with our cordon and with a lifted one, and the expected message without a
		// cordon.
		free, ours, lifted fencing.DrainAction
		message            string
	}{
		{"degraded", func(*degradedGroup) {}, set, evict, yield, "KernelDeadlock has been True"},
		{"a second too soon", func(w *degradedGroup) { w.Symptoms[0].Since = at(1) }, none, none, yield, ""},
		{"healthy", func(w *degradedGroup) { w.Symptoms = nil }, none, end, end, "none of the conditions"},
		{"healthy for a second too little", func(w *degradedGroup) { w.Symptoms, w.UnhealthyAt = nil, at(1) }, none, none, yield, ""},
		{"no problem condition, and NotReady", func(w *degradedGroup) { w.Symptoms, w.Node.Ready = nil, fencing.ReadyFalse }, none, none, yield, ""},
		{"healthy and paused", func(w *degradedGroup) { w.Symptoms, w.Node.Paused = nil, "jane" }, none, none, none, "none of the conditions"},
		{"no conditions configured", func(w *degradedGroup) { w.Signs, w.Symptoms, w.UnhealthyAt = nil, nil, at(60) }, none, end, end, "none of the conditions"},
		{"no drain", func(w *degradedGroup) { w.Drain = false }, none, end, end, "illness.drain"},
		{"Observe", func(w *degradedGroup) { w.Mode = fencing.Observe }, none, none, none, "Observe"},
		{"paused", func(w *degradedGroup) { w.Node.Paused = "jane" }, none, none, none, "jane"},
		{"claimed", func(w *degradedGroup) { w.Node.Claims = claim }, none, none, none, "claims"},
		{"an ignored claim", func(w *degradedGroup) { w.Node.Claims, w.IgnoreClaims = claim, []string{"medik8s-lease"} }, set, evict, yield, "True"},
		{"a detector's Lease", func(w *degradedGroup) {
			w.Node.Claims, w.DetectorRequests = claim, []fencing.DetectorRequest{{Holder: "a"}}
		}, set, evict, yield, "True"},
		{"unresponsive", func(w *degradedGroup) { w.Lease.SeenAt = at(30) }, none, none, yield, "unresponsive"},
		{"tainted", func(w *degradedGroup) { w.Node.Taint.Present = true }, none, none, yield, "out of service"},
		{"a storm", func(w *degradedGroup) { w.counts.Storm = true }, none, none, yield, "storm"},
		{"two of five", func(w *degradedGroup) { w.nodes[1].Symptoms = w.Symptoms }, set, evict, yield, "True"},
		{"three of five", func(w *degradedGroup) { w.nodes[1].Symptoms, w.nodes[2].Node.Cordoned = w.Symptoms, true }, none, none, yield, "maxUnhealthy"},
		{"the last of its group", func(w *degradedGroup) { w.othersGroup = "other" }, none, none, yield, "no other node"},
		{"no free slot", func(w *degradedGroup) { w.nodes[1].Cordon = fencing.OurCordon }, none, none, yield, "maxNodes"},
		{"a second slot", func(w *degradedGroup) { w.nodes[1].Cordon, w.MaxNodes = fencing.OurCordon, 2 }, set, evict, yield, "True"},
		{"another node's cordon is in flight", func(w *degradedGroup) { w.nodes[1].CordonSent = true }, none, none, yield, "maxNodes"},
		{"its own cordon is in flight", func(w *degradedGroup) { w.CordonSent = true }, set, evict, yield, "True"},
	} {
		overruled := c.lifted
		if overruled == yield {
			overruled = none
		}
		for cordon, want := range map[fencing.Cordon]fencing.DrainAction{
			fencing.NoCordon: c.free, fencing.OurCordon: c.ours, fencing.LiftedCordon: c.lifted, fencing.OverruledCordon: overruled, fencing.OthersCordon: none,
		} {
			w := newDegradedGroup()
			w.Cordon = cordon
			c.change(w)
			w.counts.Count(w.Group, *w.DrainCandidate)
			for _, p := range w.nodes[1:] {
				w.counts.Count(w.othersGroup, p)
			}
			got := w.Decide(*w.DrainCandidate, w.counts)
			if got.Do != want || cordon == fencing.NoCordon && (!strings.Contains(got.Message, c.message) || (got.Reason == "") != (c.message == "")) {
				t.Errorf("%s, cordon %d: got %+v, want action %d", c.name, cordon, got, want)
			}
		}
	}
}

func TestEvictedPods(t *testing.T) {
	for r, want := range map[fencing.MovablePod]bool{
		{Owned: true, CreatedAt: at(59)}: true,
		{Owned: true, CreatedAt: at(60)}: false,
		{Owned: true, Leaving: true}:     false,
		{}:                               false,
	} {
		if r.Evicted(at(0)) != want {
			t.Errorf("%+v: Evicted() = %t, want %t", r, !want, want)
		}
	}
}
