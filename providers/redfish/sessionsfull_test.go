package redfish_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// readFor takes a reading with the priority, 5 seconds after the last.
func (f *virtualFixture) readFor(level priority.Level) fencing.Reading {
	time.Sleep(5 * time.Second)
	return f.Driver.Read(priority.With(f.T.Context(), level), f.Target)
}

// basicRequests counts the requests for a system that have no session.
func (f *virtualFixture) basicRequests() int {
	return labfixture.Count(f.BMC, func(r rf.Request) bool { return strings.Contains(r.Path, "/Systems") && r.Session == "" })
}

func TestOnlyACaseContinuesWithoutAFreeSession(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.SessionLimit)
		wantPower(t, s.readFor(priority.Case), fencing.On)
		before := s.basicRequests()
		for _, r := range []fencing.Reading{s.readFor(priority.Watch), s.readFor(priority.Check), s.Read()} {
			if r.Failure.Kind != fencing.Busy || s.basicRequests() != before {
				t.Errorf("got %s (%s), want Busy without basic authentication", r.Power, r.Failure.Message)
			}
		}
		if err := s.Driver.PowerOff(t.Context(), s.Target); err != nil {
			t.Errorf("power-off: %v", err)
		}
		wantPower(t, s.readFor(priority.Case), fencing.Off)

		s.Clear()
		before = s.basicRequests()
		wantPower(t, s.readFor(priority.Case), fencing.Off)
		if s.basicRequests() != before || s.OpenSessions() != 1 {
			t.Errorf("got %d sessions and %d more requests without one, want the next call to use a session", s.OpenSessions(), s.basicRequests()-before)
		}
	})
}

// Other reasons for a failed login say nothing about the BMC's sessions.
func TestBusyBMCGetsNoBasicAuthentication(t *testing.T) {
	for _, fault := range []rf.Quirk{rf.HPENotReady, rf.InternalError, rf.Unauthorized} {
		inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
			s.Set(fault.At(rf.AreaSessions))
			if r := s.readFor(priority.Case); !r.Failed() || s.basicRequests() > 0 {
				t.Errorf("%s: got %s after %d requests without a session, want a failure and none", fault.Name, r.Power, s.basicRequests())
			}
		})
	}
}

func TestRejectedBasicAuthenticationPausesOnlyItself(t *testing.T) {
	for _, refusal := range []rf.Quirk{rf.BasicAuthUnauthorized, rf.BasicAuthForbidden} {
		inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
			s.Set(rf.SessionLimit, refusal)
			for range 12 * 12 {
				if r := s.readFor(priority.Case); r.Failure.Kind != fencing.Busy || !strings.Contains(r.Failure.Message, "RAC0218") {
					t.Fatalf("%s: got %s (%s), want the login's error", refusal.Name, r.Failure.Kind, r.Failure.Message)
				}
			}
			if got := s.basicRequests(); got != 2 {
				t.Errorf("%s: got %d attempts in 12 minutes, want 2", refusal.Name, got)
			}
			s.Set(refusal)
			wantPower(t, s.readFor(priority.Case), fencing.On)
		})
	}
}

func TestBasicAuthenticationThatNeedsASessionIsBusy(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.SessionLimit, rf.BasicAuthNeedsASession)
		if r := s.readFor(priority.Case); r.Failure.Kind != fencing.Busy {
			t.Errorf("got %s (%s), want Busy", r.Failure.Kind, r.Failure.Message)
		}
		s.Clear()
		wantPower(t, s.readFor(priority.Case), fencing.On)
	})
}

func TestBasicAuthenticationVerifiesTheHost(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.SessionLimit, rf.Redirect(http.StatusTemporaryRedirect, "https://127.0.0.2").At(rf.AreaSystem))
		if r := s.readFor(priority.Case); !strings.Contains(r.Failure.Message, "does not send credentials to another endpoint") {
			t.Errorf("with a redirect: got %s (%s), want a refusal to follow it", r.Power, r.Failure.Message)
		}
		s.Set(rf.SessionLimit)
		before := len(s.Requests())
		s.Target.Fingerprint = strings.Repeat("00", 32)
		err := s.Driver.PowerOff(t.Context(), s.Target)
		if providers.FailureOf(err).Kind != fencing.Untrusted || len(s.Requests()) != before {
			t.Errorf("with another certificate: got %v after %d requests, want Untrusted and none", err, len(s.Requests())-before)
		}
	})
}
