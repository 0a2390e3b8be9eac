package providertest

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

var otherIdentity = fencing.Expectation{Identity: fencing.Identity{
	UUID: "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6", Serial: "OTHER-1", InstanceID: "other-1",
}}

// testIdentityOrders checks that a UUID matches in every byte order.
func testIdentityOrders(t *testing.T, h Harness) {
	s := start(t, h)
	for name, uuid := range byteOrders(s.spec.UUID) {
		s.m.Expected = fencing.Expectation{Identity: fencing.Identity{UUID: uuid}}
		r := s.read(t)
		if match, why := s.m.Expected.Match(r.Identity); match != fencing.IdentityProved {
			t.Errorf("%s, %s: got %v (%s), want a proved identity", name, uuid, match, why)
		}
	}
}

// byteOrders returns a UUID in each byte order that Nodes report.
func byteOrders(uuid string) map[string]string {
	h := strings.ReplaceAll(uuid, "-", "")
	reverse := func(s string) string {
		var b strings.Builder
		for i := len(s) - 2; i >= 0; i -= 2 {
			b.WriteString(s[i : i+2])
		}
		return b.String()
	}
	swap := func(s string) string { return reverse(s[:8]) + reverse(s[8:12]) + reverse(s[12:16]) + s[16:] }
	form := func(s string) string {
		return strings.Join([]string{s[:8], s[8:12], s[12:16], s[16:20], s[20:]}, "-")
	}
	return map[string]string{
		"as printed":           uuid,
		"upper case":           strings.ToUpper(uuid),
		"first fields swapped": form(swap(h)),
		"reversed":             form(reverse(h)),
		"swapped and reversed": form(reverse(swap(h))),
	}
}

// testWrongMachine checks that another machine is reported as a mismatch, and is never powered off
// under any policy.
func testWrongMachine(t *testing.T, h Harness) {
	s := start(t, h)
	s.m.Expected = otherIdentity
	for _, allow := range []bool{false, true} {
		s.m.AllowUnproved = allow
		// A driver that selects by identity may find no machine, but must not pick another.
		r := s.read(t)
		if match, _ := s.m.Expected.Match(r.Identity); match != fencing.IdentityMismatch && r.Power != fencing.Unknown {
			t.Errorf("another machine reads %v with identity %+v (%v), want a mismatch or Unknown", r.Power, r.Identity, match)
		}
		before := s.commands()
		s.wantError(t, s.powerOff(t), fencing.WrongMachine)
		if s.commands() != before {
			t.Error("a power command was sent to another machine")
		}
		if got := s.end.Get(); got != fencing.On {
			t.Fatalf("the other machine is %v, want On", got)
		}
	}
}

// testNoIdentity checks that an unidentifiable machine is read, but powered off only if the policy
// allows that (S3, S5).
func testNoIdentity(t *testing.T, h Harness) {
	s := start(t, h)
	if h.Lacks[Identity] == "" {
		s.end.Play(NoIdentity)
	}
	s.m.AllowUnproved = false
	r := s.read(t)
	if r.Failed() || r.Power != fencing.On {
		t.Errorf("without identity: got %v, failure %v (%s); want On", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	if match, why := s.m.Expected.Match(r.Identity); match != fencing.IdentityUnproved {
		t.Errorf("without identity: got %v (%s), want an unproved identity", match, why)
	}
	before := s.commands()
	s.wantError(t, s.powerOff(t), fencing.Ambiguous)
	if s.commands() != before || s.end.Get() != fencing.On {
		t.Fatalf("a power command was sent without proof of identity; the machine is %v", s.end.Get())
	}
	s.m.AllowUnproved = true
	if err := s.powerOff(t); err != nil {
		t.Errorf("power-off with AllowUnproved: got %v, want success", err)
	}
	s.awaitOff(t)
}
