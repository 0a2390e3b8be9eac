package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

func TestRemedyLeadsWithTheResetOnlyIfJustTheRecordDiffers(t *testing.T) {
	r := reading(10, fencing.On)
	r.Identity.Serial = "CZ2D1507XK"
	same, other := fencing.Identity{UUID: r.Identity.UUID}, fencing.Identity{UUID: otherUUID}
	for name, c := range map[string]struct {
		expected fencing.Expectation
		resets   bool
	}{
		"a new UUID":                {fencing.Expectation{Identity: same, Learned: other}, true},
		"a new serial number":       {fencing.Expectation{Identity: same, Learned: fencing.Identity{UUID: same.UUID, Serial: "5A41GS3"}}, true},
		"no record":                 {fencing.Expectation{Identity: other}, false},
		"only the machine differs":  {fencing.Expectation{Identity: other, Learned: other}, false},
		"only the Node differs":     {fencing.Expectation{Identity: other, Learned: same}, false},
		"the Node has no UUID":      {fencing.Expectation{Learned: other}, false},
		"another Node has its UUID": {fencing.Expectation{Identity: same, SharedUUID: true, Learned: other}, false},
	} {
		got := fencing.JudgeFenceability(policy(), fencing.Source{Expected: c.expected}, r, fencing.Access{})
		want := fencing.ReasonWrongMachine.RemedyWhenHealthy("node-1")
		if c.resets {
			want = "Only if you have verified that the machine was replaced or rebuilt, run kubectl delete fencingmachine node-1 "
		}
		if got.Reason != fencing.ReasonWrongMachine || got.Fenceable() || !strings.HasPrefix(got.Remedy("node-1"), want) || strings.Contains(got.Message, "agree") != c.resets {
			t.Errorf("%s: got %+v with the remedy %q, want WrongMachine and %q", name, got, got.Remedy("node-1"), want)
		}
		if taught := c.expected.Learn(r); !taught.Empty() {
			t.Errorf("%s: learned %+v, want nothing", name, taught)
		}
	}
}
