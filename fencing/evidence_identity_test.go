package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"pgregory.net/rapid"
)

// One UUID in the three byte orders that appear in a single dump of a Dell machine.
const (
	dellSystem   = "4c4c4544-0035-3410-8050-c6c04f314733"
	dellRaw      = "44454c4c-3500-1034-8050-c6c04f314733"
	dellReversed = "3347314f-c0c6-5080-3410-00354c4c4544"
)

func TestMatch(t *testing.T) {
	id := func(uuid, serial, instance string) fencing.Identity {
		return fencing.Identity{UUID: uuid, Serial: serial, InstanceID: instance}
	}
	const (
		proved, unproved, mismatch = fencing.IdentityProved, fencing.IdentityUnproved, fencing.IdentityMismatch
		vendor                     = "03000200-0400-0500-0006-000700080009"
	)
	for _, c := range []struct {
		name      string
		want, got fencing.Identity
		shared    bool
		match     fencing.IdentityMatch
		why       string
	}{
		{"nothing expected", id("", "", ""), id(ourUUID, "", ""), false, unproved, "reports no system UUID"},
		{"nothing reported", id(ourUUID, "", ""), id("", "", ""), false, unproved, "reports no identifier"},
		{"nothing in common", id(ourUUID, "", ""), id("", "S1", ""), false, unproved, "reports no identifier"},
		{"a k3s provider ID in a cloud", id(ourUUID, "", ""), id("", "", "i-0a1"), false, unproved, "spec.providerID"},
		{"an instance ID configured as the serial", id(ourUUID, "i-0a1", ""), id("", "", "i-0a1"), false, proved, "matches"},
		{"another instance ID configured as the serial", id(ourUUID, "i-0b2", ""), id("", "", "i-0a1"), false, unproved, "instanceID"},
		{"same UUID", id(ourUUID, "", ""), id(ourUUID, "", ""), false, proved, "matches"},
		{"upper case", id(ourUUID, "", ""), id(strings.ToUpper(ourUUID), "", ""), false, proved, "matches"},
		{"fields swapped", id(dellSystem, "", ""), id(dellRaw, "", ""), false, proved, "matches"},
		{"all bytes reversed", id(dellSystem, "", ""), id(dellReversed, "", ""), false, proved, "matches"},
		{"reversed against raw", id(dellRaw, "", ""), id(dellReversed, "", ""), false, proved, "matches"},
		{"vSphere's order", id("743F0E42-84EA-A2F9-8050-c6c04f314733", "", ""), id("420e3f74-ea84-f9a2-8050-c6c04f314733", "", ""), false, proved, "matches"},
		{"another UUID", id(ourUUID, "", ""), id(otherUUID, "", ""), false, mismatch, "a different machine"},
		{"one digit differs", id(ourUUID, "", ""), id(ourUUID[:35]+"4", "", ""), false, mismatch, "a different machine"},
		{"no UUID at all", id(ourUUID, "", ""), id("not-a-uuid", "", ""), false, unproved, "vendor default"},
		{"vendor default on both sides", id(vendor, "", ""), id(vendor, "", ""), false, unproved, "vendor default"},
		{"vendor default expected", id(vendor, "", ""), id(ourUUID, "", ""), false, unproved, "vendor default"},
		{"zeros", id("00000000-0000-0000-0000-000000000000", "", ""), id("00000000-0000-0000-0000-000000000000", "", ""), false, unproved, "vendor default"},
		{"shared UUID", id(ourUUID, "", ""), id(ourUUID, "", ""), true, unproved, "shared by several Nodes"},
		{"shared UUID, and another machine responds", id(ourUUID, "", ""), id(otherUUID, "", ""), true, mismatch, "a different machine"},
		{"shared UUID, another machine responds, same serial", id(ourUUID, "S1", ""), id(otherUUID, "S1", ""), true, mismatch, "a different machine"},
		{"shared UUID and nothing reported", id(ourUUID, "", ""), id("", "", ""), true, unproved, "shared by several Nodes"},
		{"shared UUID, same serial", id(ourUUID, "S1", ""), id(ourUUID, "S1", ""), true, proved, "serial S1 matches"},
		{"same serial", id("", "S1", ""), id("", " s1 ", ""), false, proved, "matches"},
		{"another serial", id("", "S1", ""), id("", "S2", ""), false, mismatch, `serial is "S2", but "S1" is expected`},
		{"same UUID, another serial", id(ourUUID, "S1", ""), id(ourUUID, "S2", ""), false, mismatch, "a different machine"},
		{"same serial, another UUID", id(ourUUID, "S1", ""), id(otherUUID, "S1", ""), false, mismatch, "a different machine"},
		{"same UUID, filler serial", id(ourUUID, "S1", ""), id(ourUUID, "To be filled by O.E.M.", ""), false, proved, "matches"},
		{"filler serial on both sides", id("", "Default string", ""), id("", "Default string", ""), false, unproved, "vendor default"},
		{"same instance", id("", "", "i-0abc"), id("", "", "i-0abc"), false, proved, "matches"},
		{"another instance", id("", "", "i-0abc"), id("", "", "i-0abd"), false, mismatch, "a different machine"},
		{"instance in another case", id("", "", "i-0abc"), id("", "", "I-0ABC"), false, mismatch, "a different machine"},
		{"same instance, another UUID", id(ourUUID, "", "i-1"), id(otherUUID, "", "i-1"), false, mismatch, "a different machine"},
		{"both match", id(ourUUID, "S1", ""), id(ourUUID, "S1", ""), false, proved, " and UUID"},
	} {
		t.Run(c.name, func(t *testing.T) {
			match, why := fencing.Expectation{Identity: c.want, SharedUUID: c.shared}.Match(c.got)
			if match != c.match || !strings.Contains(why, c.why) {
				t.Errorf("got %s: %s; want %s with %q", match, why, c.match, c.why)
			}
		})
	}
}

// TestSharedInstanceID checks that an instance ID that two Nodes share proves nothing, because a kubelet may have
// claimed another node's machine. A different ID is still a mismatch.
func TestSharedInstanceID(t *testing.T) {
	want := fencing.Expectation{Identity: fencing.Identity{InstanceID: "i-1"}, SharedInstanceID: true}
	if match, why := want.Match(fencing.Identity{InstanceID: "i-1"}); match != fencing.IdentityUnproved || !strings.Contains(why, "shared by several Nodes") {
		t.Errorf("got %s: %s; want unproved because the ID is shared", match, why)
	}
	if match, why := want.Match(fencing.Identity{InstanceID: "i-2"}); match != fencing.IdentityMismatch {
		t.Errorf("got %s: %s; want a mismatch", match, why)
	}
	want.Learned = want.Identity
	if match, why := want.Match(fencing.Identity{InstanceID: "i-1"}); match != fencing.IdentityUnproved {
		t.Errorf("with a learned identity: got %s: %s; want unproved", match, why)
	}
}

func TestUsableUUID(t *testing.T) {
	for s, want := range map[string]bool{
		ourUUID: true, strings.ToUpper(ourUUID): true, strings.ReplaceAll(ourUUID, "-", ""): true, "{" + ourUUID + "}": true, " " + ourUUID + "\n": true,
		"00000000-0000-0000-0000-ac1f6b123456": true,
		"":                                     false, "-": false,
		"00000000-0000-0000-0000-000000000000": false,
		"ffffffff-ffff-ffff-ffff-ffffffffffff": false,
		"FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF": false,
		"03000200-0400-0500-0006-000700080009": false,
		"00020003-0004-0005-0006-000700080009": false, // its swap
		"09000800-0700-0600-0005-000400020003": false, // its reversal
		"03de0294-0480-05de-1a06-350700080009": false,
		"9402de03-8004-de05-1a06-350700080009": false,
		"12345678-1234-5678-90ab-cddeefaabbcc": false,
		"To be filled by O.E.M.":               false,
		"4c4c4544-0035-3410-8050-c6c04f31473":  false, // a digit short
		"4c4c4544-0035-3410-8050-c6c04f31473g": false,
		"4c4c454400-35-3410-8050-c6c04f314733": false, // hyphens elsewhere
		"4c4c4544 0035 3410 8050 c6c04f314733": false,
		"4c4c4544 0035-3410-8050-c6c04f314733": false, // one of them another character
		"4c4c4544-0035 3410-8050-c6c04f314733": false,
		"4c4c4544-0035-3410 8050-c6c04f314733": false,
		"4c4c4544-0035-3410-8050 c6c04f314733": false,
	} {
		if got := fencing.UsableUUID(s); got != want {
			t.Errorf("UsableUUID(%q) = %t, want %t", s, got, want)
		}
		if key := fencing.UUIDKey(s); (key != "") != want {
			t.Errorf("UUIDKey(%q) = %q, want a key: %t", s, key, want)
		}
	}
}

func TestUsableSerial(t *testing.T) {
	for s, want := range map[string]bool{
		"5P1GS13": true, "i-0abc": true, "": false, "  ": false, "0": false, "0000000": false, "XXXX": false, "....": false,
		"To be filled by O.E.M.": false, "to be filled by o.e.m": false, "Default string": false, "N/A": false, "None": false,
		"Not Specified": false, "System Serial Number": false, "0123456789": false, "Chassis Serial Number": false, " none ": false,
	} {
		if got := fencing.UsableSerial(s); got != want {
			t.Errorf("UsableSerial(%q) = %t, want %t", s, got, want)
		}
	}
}

// TestCountingSerialProvesNothing checks that a serial number that only counts digits neither proves a machine nor exposes another
// one, whether it is reported, configured or was recorded earlier (S3).
func TestCountingSerialProvesNothing(t *testing.T) {
	for serial, programmed := range map[string]bool{
		"01234567890123456789AB": false, "0123456789ABCDEF": false, "123456789012": false,
		"GJA1N0000A0101": true, "S0123456789X01": true, "012345678A": true, "2102311234567890AB": true,
	} {
		sameSerial, otherSerial := fencing.IdentityUnproved, fencing.IdentityProved
		if programmed {
			sameSerial, otherSerial = fencing.IdentityProved, fencing.IdentityMismatch
		}
		node, machine := fencing.Identity{UUID: ourUUID}, fencing.Identity{UUID: ourUUID, Serial: serial}
		learned := fencing.Expectation{Identity: node}.Learn(fencing.Reading{Power: fencing.On, Identity: machine})
		if learned.UUID != ourUUID || (learned.Serial != "") != programmed {
			t.Errorf("%q: learned %+v, want the UUID, and the serial number: %t", serial, learned, programmed)
		}
		for how, e := range map[string]fencing.Expectation{"recorded": {Identity: node, Learned: machine}, "configured": {Identity: machine}} {
			if match, why := e.Match(fencing.Identity{Serial: serial}); match != sameSerial {
				t.Errorf("%q, %s, without a UUID: got %s (%s), want %s", serial, how, match, why, sameSerial)
			}
			if match, why := e.Match(fencing.Identity{UUID: ourUUID, Serial: "GJA1N0000A0202"}); match != otherSerial {
				t.Errorf("%q, %s, then another: got %s (%s), want %s", serial, how, match, why, otherSerial)
			}
		}
	}
}

// Compute Engine's instance IDs are decimal numbers.
func TestInstanceIDMayCountDigits(t *testing.T) {
	const id = "1234567890123456789"
	machine := fencing.Identity{InstanceID: id}
	for _, expected := range []fencing.Identity{machine, {Serial: id}} {
		e := fencing.Expectation{Identity: expected}
		if match, why := e.Match(machine); match != fencing.IdentityProved {
			t.Errorf("%+v: got %s (%s), want Proved", expected, match, why)
		}
		if learned := e.Learn(fencing.Reading{Power: fencing.On, Identity: machine}); learned != machine {
			t.Errorf("%+v: learned %+v, want the instance ID", expected, learned)
		}
	}
}

// TestUUIDOrders checks that all byte orders of a UUID match and have the same index key, so that shared UUIDs are
// detected (S3).
func TestUUIDOrders(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		u := rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "uuid")
		a, b := u, u
		for range rapid.IntRange(0, 5).Draw(t, "steps") {
			if rapid.Bool().Draw(t, "swap") {
				b = swapped(b)
			} else {
				b = backwards(b)
			}
		}
		if !fencing.SameUUID(printed(a), printed(b)) {
			t.Fatalf("SameUUID(%s, %s) = false, want true", printed(a), printed(b))
		}
		if fencing.UUIDKey(printed(a)) != fencing.UUIDKey(printed(b)) {
			t.Fatalf("%s and %s have different keys", printed(a), printed(b))
		}
	})
}

func swapped(u []byte) []byte {
	return []byte{u[3], u[2], u[1], u[0], u[5], u[4], u[7], u[6], u[8], u[9], u[10], u[11], u[12], u[13], u[14], u[15]}
}

func backwards(u []byte) []byte {
	r := make([]byte, 0, 16)
	for i := 15; i >= 0; i-- {
		r = append(r, u[i])
	}
	return r
}

func printed(u []byte) string {
	const digits = "0123456789abcdef"
	var b strings.Builder
	for i, v := range u {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			b.WriteByte('-')
		}
		b.WriteByte(digits[v>>4])
		b.WriteByte(digits[v&15])
	}
	return b.String()
}

func id(uuid, serial, instance string) fencing.Identity {
	return fencing.Identity{UUID: uuid, Serial: serial, InstanceID: instance}
}

const vendorUUID = "03000200-0400-0500-0006-000700080009"

// TestMatchLearned checks that a reading is compared with both the learned identity and the Node's. A mismatch with
// either one prevails.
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
		{"unchanged", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(ourUUID, "S1", ""), false, proved, "UUID"},
		{"only the serial is reported now", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id("", "S1", ""), false, proved, "serial S1 matches, according to " + then},
		{"only the instance is reported now", id(ourUUID, "", ""), id("", "", "i-1"), id("", "", "i-1"), false, proved, then},
		{"the Node has lost its UUID", id("", "", ""), id(ourUUID, "S1", ""), id(dellReversed, "S2", ""), false, mismatch, then},
		{"the Node has lost its UUID, and the machine is the same", id("", "", ""), id(ourUUID, "", ""), id(ourUUID, "", ""), false, proved, then},
		{"another board, which the Node runs on", id(otherUUID, "", ""), id(ourUUID, "", ""), id(otherUUID, "", ""), false, mismatch, then},
		{"same UUID, another serial", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(ourUUID, "S2", ""), false, mismatch, `serial is "S2", but "S1" is expected`},
		{"another serial and nothing else", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id("", "S2", ""), false, mismatch, then},
		{"another UUID, the serial as it was", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(otherUUID, "S1", ""), false, mismatch, "a different machine"},
		{"nothing is reported now", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id("", "", ""), false, unproved, "reports no identifier"},
		{"another Node has the UUID now", id(ourUUID, "", ""), id(ourUUID, "", ""), id(ourUUID, "", ""), true, unproved, "shared by several Nodes"},
		{"another Node has the UUID now, the serial is known", id(ourUUID, "", ""), id(ourUUID, "S1", ""), id(ourUUID, "S1", ""), true, proved, then},
		{"placeholders stored as the learned identity", id("", "", ""), id(vendorUUID, "None", ""), id(vendorUUID, "None", ""), false, unproved, "reports no system UUID"},
	} {
		t.Run(c.name, func(t *testing.T) {
			match, why := fencing.Expectation{Identity: c.node, SharedUUID: c.shared, Learned: c.learned}.Match(c.got)
			if match != c.match || !strings.Contains(why, c.why) {
				t.Errorf("got %s: %s; want %s with %q", match, why, c.match, c.why)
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
		{"powering on", node, of(full, func(r *fencing.Reading) { r.Power = fencing.PoweringOn }), full},
		{"white space", node, of(id(ourUUID, " S1 ", "")), id(ourUUID, "S1", "")},
		{"another machine", node, of(id(otherUUID, "S1", "")), id("", "", "")},
		{"not proved", node, of(id("", "S1", "")), id("", "", "")},
		{"fillers", node, of(id(ourUUID, "Default string", "none")), id(ourUUID, "", "")},
		{"an overlong serial", node, of(id(ourUUID, strings.Repeat("S1", fencing.MaxLearned), "")), id(ourUUID, "", "")},
		{"a shared UUID, proved by the serial", with(node, func(x *fencing.Expectation) { x.SharedUUID, x.Serial = true, "S1" }), of(full), id("", "S1", "i-1")},
		{"a vendor's UUID, proved by the serial", fencing.Expectation{Identity: id(vendorUUID, "S1", "")}, of(id(vendorUUID, "S1", "")), id("", "S1", "")},
		{"more than before", with(node, func(x *fencing.Expectation) { x.Learned = id(ourUUID, "", "") }), of(full), full},
		{"different from before", with(node, func(x *fencing.Expectation) { x.Learned = id("", "S1", "") }), of(id(ourUUID, "S2", "i-2")), id("", "", "")},
		{"proved only by the learned identity", with(node, func(x *fencing.Expectation) { x.Learned = id("", "S1", "") }), of(id("", "S1", "i-1")), id("", "", "")},
		{"it reads off", node, of(full, func(r *fencing.Reading) { r.Power = fencing.Off }), id("", "", "")},
		{"a chassis conflict", node, of(full, func(r *fencing.Reading) { r.Hints.Conflict = "the chassis is Off" }), id("", "", "")},
		{"it failed", node, of(full, func(r *fencing.Reading) { r.Failure.Kind = fencing.Busy }), id("", "", "")},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := c.x.Learn(c.r); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}
