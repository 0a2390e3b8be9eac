package redfish_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// since returns the requests after the first n, each as its method and last path segment.
func (f *fixture) since(n int) (got []string) {
	for _, r := range f.Requests()[n:] {
		got = append(got, r.Method+" "+r.Path[strings.LastIndexByte(r.Path, '/')+1:])
	}
	return got
}

// TestKeptSession checks that readings share one session, which ends when it is idle or the driver is closed.
func TestKeptSession(t *testing.T) {
	for options, gets := range map[string]int{"": 2, `{"ignoreChassis":true}`: 1} {
		s := newFixture(t, options)
		wantPower(t, s.Read(), fencing.On)
		before := len(s.Requests())
		for range 10 {
			wantPower(t, s.Read(), fencing.On)
		}
		if got := s.since(before); len(got) != 10*gets || slices.ContainsFunc(got, func(r string) bool { return r != "GET 1" }) {
			t.Errorf("10 readings made the requests %q, want %d GETs of the system or chassis", got, 10*gets)
		}
		if s.logIns() != 1 || s.OpenSessions() != 1 {
			t.Errorf("got %d logins, %d sessions; want 1 of each", s.logIns(), s.OpenSessions())
		}
		s.close()
		wantPower(t, s.Read(), fencing.On)
		s.noSessions()
	}
	s := newFixture(t, `{"keepSession":"100ms"}`)
	wantPower(t, s.Read(), fencing.On)
	s.noSessions()
	if got := s.since(len(s.Requests()) - 1); got[0] != "DELETE 1" {
		t.Errorf("the last request is %q, want the logout", got)
	}
}

// TestRequestsAreSerialized checks that concurrent readings are serialized in one session.
func TestRequestsAreSerialized(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.Slow(5 * time.Millisecond))
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() { wantPower(t, s.Read(), fencing.On) })
		}
		wg.Wait()
		if s.MostAtOnce() != 1 || s.logIns() != 1 {
			t.Errorf("got %d concurrent requests and %d logins, want 1 of each", s.MostAtOnce(), s.logIns())
		}
	})
}

// TestHangsWhileOthersWait checks that a caller that is queued behind a hanging request returns by its own
// deadline, with an explanation.
func TestHangsWhileOthersWait(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		wantPower(t, s.Read(), fencing.On)
		s.Set(rf.HangForever.At(rf.AreaSystem))
		var wg sync.WaitGroup
		ask := func(timeout time.Duration, wantText string) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			r := s.Driver.Read(ctx, s.Target)
			if r.Failure.Kind != fencing.TimedOut || !strings.Contains(r.Failure.Message, wantText) || time.Since(began) > timeout+200*time.Millisecond {
				t.Errorf("after %v with a timeout of %v: got %v (%s), want TimedOut with %q by the deadline", time.Since(began), timeout, r.Failure.Kind, r.Failure.Message, wantText)
			}
		}
		before := len(s.Requests())
		wg.Go(func() { ask(3*time.Second, "GET /redfish/v1/Systems/1") })
		for len(s.Requests()) == before {
			time.Sleep(time.Millisecond)
		}
		for range 3 {
			wg.Go(func() { ask(300*time.Millisecond, "an earlier request to the same endpoint") })
		}
		wg.Wait()
		s.Clear()
		wantPower(t, s.Read(), fencing.On)
		if s.logIns() != 1 {
			t.Errorf("got %d logins, want 1, because a timeout does not end the session", s.logIns())
		}
		s.close()
	})
}

// TestLoginAfterSessionLoss checks that a reading logs in again, once, if the BMC has lost its session. AskedAt must
// be the time of the repeated request.
func TestLoginAfterSessionLoss(t *testing.T) {
	s := newFixture(t, "")
	wantPower(t, s.Read(), fencing.On)
	s.ForgetSessions()
	before := len(s.Requests())
	r := s.Read()
	wantPower(t, r, fencing.On)
	if got, want := s.since(before), []string{"GET 1", "DELETE 1", "POST Sessions", "GET Systems", "GET 1", "GET 1"}; !slices.Equal(got, want) {
		t.Errorf("got requests %q, want %q", got, want)
	}
	if logIn := s.Requests()[before+2].At; r.AskedAt.Before(logIn) {
		t.Errorf("got AskedAt %v, want a time after the new login (%v)", r.AskedAt, logIn)
	}
	s.RestartBMC(0, 0)
	wantPower(t, s.Read(), fencing.On)
	s.Set(rf.CutAtOnce.At(rf.AreaSystem).Times(4)) // one more than the attempts for a request
	wantPower(t, s.Read(), fencing.On)
	if s.logIns() != 4 {
		t.Errorf("got %d new logins, want 3: after a lost session, a restart and a closed connection", s.logIns()-1)
	}

	// If the account is locked, a call must not make a second attempt.
	s.Set(rf.Unauthorized)
	for _, call := range []func() fencing.FailureKind{
		func() fencing.FailureKind { return s.Read().Failure.Kind },
		func() fencing.FailureKind { return providertest.KindOf(s.PowerOff()) },
	} {
		before := s.logIns()
		if kind := call(); kind != fencing.Unauthorized || s.logIns() != before+1 {
			t.Errorf("got %v after %d logins, want Unauthorized after 1", kind, s.logIns()-before)
		}
	}
	s = newFixture(t, `{"basicAuth":true}`)
	wantPower(t, s.Read(), fencing.On)
	s.Set(rf.Unauthorized)
	before = len(s.Requests())
	if r := s.Read(); r.Failure.Kind != fencing.Unauthorized || len(s.Requests()) != before+1 {
		t.Errorf("got %v after sending the password %d times, want Unauthorized after 1", r.Failure.Kind, len(s.Requests())-before)
	}
}

// TestCommandInAKeptSession checks that a command that was rejected for an expired session is repeated after a new
// identity check. A command that may have been executed is not repeated.
func TestCommandInAKeptSession(t *testing.T) {
	for name, c := range map[string]struct {
		modify   func(*fixture)
		kind     fencing.FailureKind
		after    fencing.PowerState
		commands int
		logIns   int
	}{
		"valid session":                        {func(*fixture) {}, fencing.NoFailure, fencing.Off, 1, 1},
		"session lost":                         {func(s *fixture) { s.ForgetSessions() }, fencing.NoFailure, fencing.Off, 1, 2},
		"session lost just before the command": {func(s *fixture) { s.Set(rf.Unauthorized.At(rf.AreaAction).Times(1)) }, fencing.NoFailure, fencing.Off, 2, 2},
		"401 to each command":                  {func(s *fixture) { s.Set(rf.Unauthorized.At(rf.AreaAction)) }, fencing.Unauthorized, fencing.On, 2, 2},
		"403":                                  {func(s *fixture) { s.Set(rf.Forbidden.At(rf.AreaAction)) }, fencing.Forbidden, fencing.On, 1, 1},
		"executed, response lost":              {func(s *fixture) { s.Set(rf.ResetDoneAnswerLost) }, fencing.NoFailure, fencing.Off, 1, 1},
		"possibly executed":                    {func(s *fixture) { s.Set(rf.CutAtOnce.At(rf.AreaAction)) }, fencing.Failed, fencing.On, 1, 1},
		"machine replaced":                     {func(s *fixture) { s.Set(rf.WrongMachine()) }, fencing.WrongMachine, fencing.On, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, "")
			wantPower(t, s.Read(), fencing.On)
			c.modify(s)
			if err := s.PowerOff(); providertest.KindOf(err) != c.kind {
				t.Errorf("got %v, want failure %q", err, c.kind)
			}
			if s.Commands() != c.commands || s.logIns() != c.logIns || labfixture.Power(s.Machines[0]) != c.after {
				t.Errorf("got %d commands, %d logins, machine %v; want %d, %d, %v", s.Commands(), s.logIns(), labfixture.Power(s.Machines[0]), c.commands, c.logIns, c.after)
			}
			// Each command must directly follow an identity check in the same session.
			log := s.Requests()
			for i, r := range log {
				if strings.Contains(r.Path, "/Actions/") && (log[i-1].Path != "/redfish/v1/Systems/1" || log[i-1].Session != r.Session && r.Session != "") {
					t.Errorf("a command in session %s follows %+v, want an identity check in that session", r.Session, log[i-1])
				}
			}
			s.Clear()
			s.close()
		})
	}
}

// TestSessionLimit checks that the BMC's session limit affects only a reading that needs a new session.
func TestSessionLimit(t *testing.T) {
	s := newFixture(t, "")
	wantPower(t, s.Read(), fencing.On)
	s.Set(rf.SessionLimit)
	wantPower(t, s.Read(), fencing.On)
	s.ForgetSessions()
	if r := s.Read(); r.Failure.Kind != fencing.Busy || !strings.Contains(r.Failure.Message, "RAC0218") {
		t.Errorf("got %v (%s), want Busy with RAC0218", r.Failure.Kind, r.Failure.Message)
	}
	s.Clear()
	wantPower(t, s.Read(), fencing.On)
	s.close()
}

// TestPasswordIsRotated checks that a new password opens a new session, and that the old session expires.
func TestPasswordIsRotated(t *testing.T) {
	inVirtualTime(t, `{"keepSession":"2s"}`, func(t *testing.T, s *virtualFixture) {
		wantPower(t, s.Read(), fencing.On)
		s.SetPassword("fencer", password+"2")
		s.Target.Credentials.Password += "2"
		wantPower(t, s.Read(), fencing.On)
		if s.logIns() != 2 || s.OpenSessions() != 2 {
			t.Errorf("got %d logins, %d sessions; want 2 of each", s.logIns(), s.OpenSessions())
		}
		for end := time.Now().Add(5 * time.Second); s.OpenSessions() > 1 && time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			wantPower(t, s.Read(), fencing.On)
		}
		if s.logIns() != 2 || s.OpenSessions() != 1 {
			t.Errorf("after the old session expired: got %d logins and %d sessions, want 2 and 1", s.logIns(), s.OpenSessions())
		}
		s.close()
	})
}

// TestFaultsInAKeptSession checks that each fault results in the correct state or the expected failure, causes at
// most one login, and leaks no session.
func TestFaultsInAKeptSession(t *testing.T) {
	for _, f := range labfixture.Faults {
		t.Run(f.Name, func(t *testing.T) {
			t.Parallel()
			inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
				labfixture.SetPower(s.Machines[0], fencing.Off)
				wantPower(t, s.Read(), fencing.Off)
				labfixture.SetPower(s.Machines[0], fencing.On)
				s.Set(f.Quirk)
				if f.Redfish.Kind == fencing.TimedOut {
					s.Timeout = 600 * time.Millisecond
				}
				before := s.logIns()
				if r := s.Read(); r.Power != fencing.On && r.Failure.Kind != f.Redfish.Kind {
					t.Errorf("got %v, failure %v; want On or failure %v: %s", r.Power, r.Failure.Kind, f.Redfish.Kind, r.Failure.Message)
				}
				if n := s.logIns() - before; n > 1 {
					t.Errorf("got %d logins, want at most 1", n)
				}
				s.Clear()
				s.Timeout = 5 * time.Second
				wantPower(t, s.Read(), fencing.On)
				_ = s.Driver.(io.Closer).Close()
				if opened, left := s.SessionsOpened(), s.logOuts(); opened != left {
					t.Errorf("got %d sessions and %d logouts, want one logout for each session", opened, left)
				}
			})
		})
	}
}

// logOuts counts the sessions that the driver tried to close, regardless of the response.
func (f *fixture) logOuts() int {
	left := map[string]bool{}
	for _, r := range f.Requests() {
		if r.Method == http.MethodDelete {
			left[r.Path] = true
		}
	}
	return len(left)
}

// TestCommandDoesNotWaitForAReading checks that a hanging reading does not delay a command, which must directly follow
// the final safety check.
func TestCommandDoesNotWaitForAReading(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		wantPower(t, s.Read(), fencing.On)
		before := len(s.Requests())
		s.Set(rf.HangForever.At(rf.AreaSystem).Times(1))
		var reading sync.WaitGroup
		reading.Go(func() { s.Read() })
		for len(s.Requests()) == before {
			time.Sleep(time.Millisecond)
		}
		began := time.Now()
		if err := s.PowerOff(); err != nil || labfixture.Power(s.Machines[0]) != fencing.Off {
			t.Errorf("got error %v, machine %v; want success and Off", err, labfixture.Power(s.Machines[0]))
		}
		if took := time.Since(began); took > s.Timeout/2 {
			t.Errorf("the command took %v, want at most half of the hanging reading's %v", took, s.Timeout)
		}
		reading.Wait()
		s.close()
	})
}

// TestManyMachinesBehindOneAddress checks that machines behind one BMC are read concurrently in one session.
func TestManyMachinesBehindOneAddress(t *testing.T) {
	const machines = 8
	ids := make([]fencing.Identity, machines)
	for i := range ids {
		ids[i] = fencing.Identity{UUID: fmt.Sprintf("4c4c4544-0035-3410-8050-c6c04f31470%d", i), Serial: fmt.Sprintf("SN%d", i)}
	}
	s := newFixture(t, "", ids...)
	s.Set(rf.Slow(20 * time.Millisecond))
	var all sync.WaitGroup
	for i, id := range ids {
		m := s.Target
		m.Node, m.Expected.Identity = fmt.Sprintf("node-%d", i), id
		all.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), s.Timeout)
			defer cancel()
			wantPower(t, s.Driver.Read(ctx, m), fencing.On)
		})
	}
	all.Wait()
	if s.MostAtOnce() < 2 {
		t.Error("the readings were serialized, want them to be concurrent")
	}
	if s.logIns() != 1 {
		t.Errorf("got %d logins, want 1", s.logIns())
	}
	s.close()
}

// TestOneRequestForEachConnection covers BMCs that never respond to a second request on a connection. Only the
// first reading may fail.
func TestOneRequestForEachConnection(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "")
	s.Driver = newFrom(t, providers.Settings{Name: "x", TLS: providers.TLS{Insecure: true}, Now: time.Now})
	s.Target.Address = providertest.OneRequestEach(t, s.URL())
	s.Timeout = 10 * time.Second // generous, because the driver must get to its second request
	if r := s.Read(); r.Failure.Kind != fencing.TimedOut {
		t.Errorf("first reading: got %v (%s), want TimedOut", r.Failure.Kind, r.Failure.Message)
	}
	s.Timeout = time.Minute
	for range 3 {
		wantPower(t, s.Read(), fencing.On)
	}
	s.close()
}

// TestSessionsOfAFullBMC checks that a reading fails as Busy while other clients use all 8 sessions,
// and succeeds once one is free.
func TestSessionsOfAFullBMC(t *testing.T) {
	s := newFixture(t, "")
	var others []*fixture
	for range 8 {
		other := *s
		other.Driver = newDriver(t, s.BMC, "")
		wantPower(t, other.Read(), fencing.On)
		others = append(others, &other)
	}
	if r := s.Read(); r.Failure.Kind != fencing.Busy {
		t.Errorf("got %v, %v (%s); want Busy", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	if err := others[0].Driver.(io.Closer).Close(); err != nil {
		t.Fatal(err)
	}
	wantPower(t, s.Read(), fencing.On)
}

// TestErrorResponsesRarelyCostALogin also checks that the first error renews the session, which may be stale.
func TestErrorResponsesRarelyCostALogin(t *testing.T) {
	for _, q := range []rf.Quirk{rf.InternalError, rf.ExpiredPassword, rf.NotFound, rf.HTMLBody} {
		inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
			s.Set(q)
			for range 24 {
				wantPower(t, s.Read(), fencing.Unknown)
				time.Sleep(5 * time.Second)
			}
			s.Clear()
			wantPower(t, s.Read(), fencing.On)
			if s.logIns() != 3 {
				t.Errorf("%s for 2 minutes: got %d logins, want the first and one per minute", q.Name, s.logIns())
			}
			s.close()
		})
	}
}

func TestSessionsOfFailedLoginsAreLimitedAndClosed(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.UserLookupFails)
		for range 8 {
			wantPower(t, s.Read(), fencing.Unknown)
			time.Sleep(5 * time.Second)
		}
		if s.OpenSessions() != 4 {
			t.Errorf("got %d open sessions, want the limit of 4", s.OpenSessions())
		}
		s.Clear()
		wantPower(t, s.Read(), fencing.On)
		s.close()
	})
}
