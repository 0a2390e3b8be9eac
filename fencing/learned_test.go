package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

func id(uuid, serial, instance string) fencing.Identity {
	return fencing.Identity{UUID: uuid, Serial: serial, InstanceID: instance}
}

const vendorUUID = "03000200-0400-0500-0006-000700080009"

// TestMatchLearned: what a machine told while it was proved stands beside what the
// Node says, and neither outweighs the other's doubt.
func TestMatchLearned(t *testing.T) {
	const (
		proved, unproved, mismatch = fencing.IdentityProved, fencing.IdentityUnproved, fencing.IdentityMismatch
		then                       = "the identity recorded for this Node's machine"
	)
	for _, c := range []struct {
		name               string
		node, learned, got fencing.Identity
		shared             bool
		match              fencing.IdentityMatch
		why                string
	}{
		{"all as it was", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(ourUUID, "S1", ""), false, proved, "UUID"},
		{"only the serial is told now", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id("", "S1", ""), false, proved, "serial S1 matches, according to " + then},
		{"only the instance is told now", id(ourUUID, "", ""), id("", "", "i-1"), id("", "", "i-1"), false, proved, then},
		{"the Node has lost its UUID", id("", "", ""), id(ourUUID, "S1", ""), id(dellReversed, "S2", ""), false, mismatch, then},
		{"the Node has lost its UUID, and the machine is the same", id("", "", ""), id(ourUUID, "", ""), id(ourUUID, "", ""), false, proved, then},
		{"another board, which the Node runs on", id(otherUUID, "", ""), id(ourUUID, "", ""), id(otherUUID, "", ""), false, mismatch, then},
		{"same UUID, another serial", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(ourUUID, "S2", ""), false, mismatch, `serial is "S2", but "S1" is expected`},
		{"another serial and nothing else", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id("", "S2", ""), false, mismatch, then},
		{"another UUID, the serial as it was", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(otherUUID, "S1", ""), false, mismatch, "a different machine"},
		{"nothing is told now", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id("", "", ""), false, unproved, "reports no identifier"},
		{"another Node has the UUID now", id(ourUUID, "", ""), id(ourUUID, "", ""), id(ourUUID, "", ""), true, unproved, "shared by several Nodes"},
		{"another Node has the UUID now, the serial is known", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(ourUUID, "S1", ""), true, proved, then},
		{"a filler that somebody wrote there", id("", "", ""), id(vendorUUID, "None", ""), id(vendorUUID, "None", ""), false, unproved, "reports no system UUID"},
	} {
		t.Run(c.name, func(t *testing.T) {
			match, why := fencing.Expectation{Identity: c.node, SharedUUID: c.shared, Learned: c.learned}.Match(c.got)
			if match != c.match || !strings.Contains(why, c.why) {
				t.Errorf("%s: %s; want %s with %q", match, why, c.match, c.why)
			}
		})
	}
}

func TestLearn(t *testing.T) {
	of := func(got fencing.Identity, change ...func(*fencing.Reading)) fencing.Reading {
		r := reading(10, fencing.On)
		r.Identity = got
		for _, f := range change {
			f(&r)
		}
		return r
	}
	node := fencing.Expectation{Identity: id(ourUUID, "", "")}
	with := func(x fencing.Expectation, change func(*fencing.Expectation)) fencing.Expectation {
		change(&x)
		return x
	}
	full := id(ourUUID, "S1", "i-1")
	for _, c := range []struct {
		name string
		x    fencing.Expectation
		r    fencing.Reading
		want fencing.Identity
	}{
		{"everything", node, of(full), full},
		{"it starts", node, of(full, func(r *fencing.Reading) { r.Power = fencing.PoweringOn }), full},
		{"white space", node, of(id(ourUUID, " S1 ", "")), id(ourUUID, "S1", "")},
		{"another machine", node, of(id(otherUUID, "S1", "")), id("", "", "")},
		{"not proved", node, of(id("", "S1", "")), id("", "", "")},
		{"fillers", node, of(id(ourUUID, "Default string", "none")), id(ourUUID, "", "")},
		{"endless", node, of(id(ourUUID, strings.Repeat("S1", fencing.MaxLearned), "")), id(ourUUID, "", "")},
		{"a shared UUID, proved by the serial", with(node, func(x *fencing.Expectation) { x.SharedUUID, x.Serial = true, "S1" }), of(full), id("", "S1", "i-1")},
		{"a vendor's UUID, proved by the serial", fencing.Expectation{Identity: id(vendorUUID, "S1", "")}, of(id(vendorUUID, "S1", "")), id("", "S1", "")},
		{"more than before", with(node, func(x *fencing.Expectation) { x.Learned = id(ourUUID, "", "") }), of(full), full},
		{"another than before", with(node, func(x *fencing.Expectation) { x.Learned = id("", "S1", "") }), of(id(ourUUID, "S2", "i-2")), id("", "", "")},
		{"what was learned teaches nothing further", with(node, func(x *fencing.Expectation) { x.Learned = id("", "S1", "") }), of(id("", "S1", "i-1")), id("", "", "")},
		{"it reads off", node, of(full, func(r *fencing.Reading) { r.Power = fencing.Off }), id("", "", "")},
		{"witnesses disagree", node, of(full, func(r *fencing.Reading) { r.Hints.Conflict = "the chassis is Off" }), id("", "", "")},
		{"it failed", node, of(full, func(r *fencing.Reading) { r.Failure.Kind = fencing.Busy }), id("", "", "")},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := c.x.Learn(c.r); got != c.want {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
}
