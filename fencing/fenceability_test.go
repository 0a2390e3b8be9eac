package fencing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestJudgeFenceability(t *testing.T) {
	type setting struct {
		p           fencing.Policy
		x           fencing.Expectation
		unaddressed string
		r           fencing.Reading
		a           fencing.Access
		readOnly    bool
	}
	for _, k := range []struct {
		name   string
		change func(*setting)
		want   fencing.Reason
	}{
		{"healthy", func(*setting) {}, ""},
		{"starting", func(s *setting) { s.r.Power = fencing.PoweringOn }, ""},
		{"no address", func(s *setting) { s.unaddressed = "no group" }, fencing.ReasonUnaddressed},
		{"never read", func(s *setting) { s.r = fencing.Reading{} }, fencing.ReasonStateUnknown},
		{"unknown state", func(s *setting) { s.r.Power = fencing.Unknown }, fencing.ReasonStateUnknown},
		{"time-out", func(s *setting) { s.r.Failure.Kind = fencing.TimedOut }, fencing.ReasonUnreachable},
		{"password", func(s *setting) { s.r.Failure.Kind = fencing.Unauthorized }, fencing.ReasonRefused},
		{"certificate", func(s *setting) { s.r.Failure.Kind = fencing.Untrusted }, fencing.ReasonUntrusted},
		{"another machine", func(s *setting) { s.r.Identity.UUID = otherUUID }, fencing.ReasonWrongMachine},
		{"no identity", func(s *setting) { s.r.Identity = fencing.Identity{} }, fencing.ReasonIdentityUnproved},
		{"no identity, allowed", func(s *setting) { s.r.Identity, s.p.AllowUnproved = fencing.Identity{}, true }, ""},
		{"shared UUID", func(s *setting) { s.x.SharedUUID = true }, fencing.ReasonIdentityUnproved},
		{"a chassis conflict", func(s *setting) { s.r.Hints.Conflict = "the chassis is Off" }, fencing.ReasonWitnessesDisagree},
		{"off", func(s *setting) { s.r.Power = fencing.Off }, fencing.ReasonOffWhileReady},
		{"suspended", func(s *setting) { s.r.Power = fencing.Suspended }, fencing.ReasonOffWhileReady},
		{"off and another machine", func(s *setting) { s.r.Power, s.r.Identity.UUID = fencing.Off, otherUUID }, fencing.ReasonWrongMachine},
		{"may not power off, and need not", func(s *setting) { s.a.PowerOff = fencing.Denied }, ""},
		{"may not power off", func(s *setting) { s.p.Mode, s.a.PowerOff = fencing.Fence, fencing.Denied }, fencing.ReasonForbidden},
		{"local disks, in mode Confirm", func(s *setting) { s.r.Hints.LocalDisks = "an SSD" }, ""},
		{"local disks", func(s *setting) {
			s.p.Mode, s.a.PowerOff, s.r.Hints.LocalDisks = fencing.Fence, fencing.Denied, "an SSD"
		}, fencing.ReasonLocalDisks},
		{"may power off", func(s *setting) { s.p.Mode, s.a.PowerOff = fencing.Fence, fencing.Permitted }, ""},
		{"unknown power-off permission", func(s *setting) { s.p.Mode = fencing.Fence }, ""},
		{"a read-only provider", func(s *setting) { s.p.Mode, s.a.PowerOff, s.readOnly = fencing.Fence, fencing.Denied, true }, ""},
		{"certificate for a year", func(s *setting) { s.a.TrustedUntil = s.r.AnsweredAt.AddDate(1, 0, 0) }, ""},
	} {
		t.Run(k.name, func(t *testing.T) {
			s := setting{p: policy(), x: unresponsive(0).Sources[0].Expected, r: reading(10, fencing.On)}
			k.change(&s)
			got := fencing.JudgeFenceability(s.p, fencing.Source{Expected: s.x, Unaddressed: s.unaddressed, ReadOnly: s.readOnly}, s.r, s.a)
			if got.Reason != k.want || got.Fenceable() != (k.want == "") || (got.Message == "") != (k.want == "") {
				t.Errorf("got %+v, want %q", got, k.want)
			}
		})
	}
}

// TestSettingWarning checks that a setting that would make a provider fail during an outage causes a warning in advance.
func TestSettingWarning(t *testing.T) {
	got := fencing.JudgeFenceability(policy(), unresponsive(0).Sources[0], reading(10, fencing.On), fencing.Access{OffWarning: "set it"})
	if got.Reason != fencing.ReasonSetting || !got.Warning || !strings.Contains(got.Message, "set it") {
		t.Errorf("got %+v, want a warning about the setting", got)
	}
}

// TestCertificateExpires checks that a warning starts WarnExpiry before a certificate expires, and that the machine
// stays fenceable. A current problem takes precedence over the warning.
func TestCertificateExpires(t *testing.T) {
	p, s, r := policy(), unresponsive(0).Sources[0], reading(10, fencing.On)
	p.WarnExpiry = 14 * 24 * time.Hour
	for left, warned := range map[time.Duration]bool{p.WarnExpiry: false, p.WarnExpiry - time.Second: true, time.Hour: true} {
		got := fencing.JudgeFenceability(p, s, r, fencing.Access{TrustedUntil: r.AnsweredAt.Add(left)})
		if got.Warning != warned || (got.Reason == fencing.ReasonTrustEnds) != warned || !got.Fenceable() {
			t.Errorf("%s before it expires: got %+v, want fenceable with warning = %t", left, got, warned)
		}
	}
	soon := fencing.Access{TrustedUntil: r.AnsweredAt.Add(time.Hour)}
	warning := fencing.JudgeFenceability(p, s, r, soon)
	off := fencing.JudgeFenceability(p, s, reading(10, fencing.Off), soon)
	if off.Reason != fencing.ReasonOffWhileReady || off.Fenceable() {
		t.Errorf("off, with a certificate that expires: got %+v, want OffWhileReady and not fenceable", off)
	}
	healthy := fencing.Fenceability{}
	for _, k := range []struct{ a, b, want fencing.Fenceability }{
		{healthy, healthy, healthy}, {healthy, warning, warning}, {warning, healthy, warning}, {warning, off, off}, {off, warning, off}, {off, healthy, off},
	} {
		if got := k.a.Worse(k.b); got != k.want {
			t.Errorf("the worse of %q and %q is %q, want %q", k.a.Reason, k.b.Reason, got.Reason, k.want.Reason)
		}
	}
	p.WarnExpiry = 0
	if got := fencing.JudgeFenceability(p, s, r, soon); got != healthy {
		t.Errorf("got %+v with the warning disabled, want no finding", got)
	}
}
