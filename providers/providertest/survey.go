package providertest

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// survey makes one reading with Survey, and applies the checks of Read.
func (s *subject) survey(t *testing.T, powerOff bool) (fencing.Reading, fencing.Access) {
	t.Helper()
	var a fencing.Access
	ctx, cancel := context.WithTimeout(t.Context(), s.timeout)
	defer cancel()
	before := s.commands()
	r := s.checkedRead(ctx, t, surveying{Driver: s.end.Driver, read: func(ctx context.Context, m providers.Machine) (r fencing.Reading) {
		r, a = providers.Survey(ctx, s.end.Driver, m, powerOff)
		return r
	}})
	s.noSessions(t)
	if s.commands() != before {
		t.Error("Survey sent a power command")
	}
	noSecret(t, "the reported access", a)
	cleanLine(t, "Account", a.Account)
	return r, a
}

// surveying redirects Read to Survey, so that its readings get the same checks.
type surveying struct {
	providers.Driver
	read func(context.Context, providers.Machine) fencing.Reading
}

// Read calls Survey.
func (s surveying) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return s.read(ctx, m)
}

// testSurvey checks that a reported permission is correct or unknown, and that finding it sends no
// command.
func testSurvey(t *testing.T, h Harness) {
	s := start(t, h)
	_, surveys := s.end.Driver.(providers.Surveyor)
	reportsPermission := surveys && h.Lacks[TellsPermission] == ""
	want := func(who string, powerOff bool, permission fencing.Permission) {
		t.Helper()
		r, a := s.survey(t, powerOff)
		if r.Failed() || r.Power != fencing.On {
			t.Errorf("%s: got %v, failure %v (%s); want On", who, r.Power, r.Failure.Kind, r.Failure.Message)
		}
		if match, why := s.m.Expected.Match(r.Identity); h.Lacks[Identity] == "" && match != fencing.IdentityProved {
			t.Errorf("%s: got %v (%s), want a proved identity", who, match, why)
		}
		if !reportsPermission {
			permission = fencing.PermissionUnknown
		}
		if a.PowerOff != permission {
			t.Errorf("%s: got power-off permission %q, want %q: %s", who, a.PowerOff, permission, a.Account)
		}
		if !a.TrustedUntil.IsZero() && a.TrustedUntil.Before(time.Now()) {
			t.Errorf("%s: got TrustedUntil %s, want zero or a future time", who, a.TrustedUntil)
		}
	}
	for range 2 {
		want("an operator", true, fencing.Permitted)
	}
	want("an operator without a permission check", false, fencing.PermissionUnknown)
	if h.Lacks[Accounts]+h.Lacks[Privileges] == "" {
		s.m.Credentials = s.spec.Reader
		want("a read-only account", true, fencing.Denied)
		want("a read-only account without a permission check", false, fencing.PermissionUnknown)
	}
}

// testSurveyFaults checks that the reading reports a fault, and that a wrong password causes one
// login attempt.
func testSurveyFaults(t *testing.T, h Harness) {
	s := start(t, h)
	if h.Lacks[Accounts]+h.Lacks[CountsLogIns] == "" {
		right := s.m.Credentials
		before := s.end.LogIns()
		s.m.Credentials.Password = canary("wrong")
		if r, a := s.survey(t, true); r.Failure.Kind != fencing.Unauthorized || !reflect.ValueOf(a).IsZero() {
			t.Errorf("with a wrong password: got failure %v, %+v; want Unauthorized and an empty Access", r.Failure.Kind, a)
		}
		if got := s.end.LogIns() - before; got != 1 {
			t.Errorf("Survey with a wrong password made %d login attempts, want 1", got)
		}
		s.m.Credentials = right
	}
	if h.Lacks[Hangs] == "" {
		s.end.Play(Hangs)
		s.timeout = s.h.Impatient
		s.allowOpenSessions = true
		if r, a := s.survey(t, true); r.Failure.Kind != fencing.TimedOut || !reflect.ValueOf(a).IsZero() {
			t.Errorf("hanging endpoint: got failure %v, %+v; want TimedOut and an empty Access", r.Failure.Kind, a)
		}
		s.end.Play(Healthy)
	}
}
