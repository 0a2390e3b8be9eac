package redfish_test

import (
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

const (
	password = labfixture.FixturePassword
	uuid     = labfixture.FixtureUUID
	serial   = labfixture.FixtureSerial
)

// loggingOut makes the driver log out after each call.
const loggingOut = `{"keepSession":"0s"}`

// fixture adds helpers for sessions and Survey to the shared fixture.
type fixture struct{ labfixture.Fixture }

// newFixture starts a BMC, and a driver that trusts the BMC's CA.
func newFixture(t testing.TB, options string, ids ...fencing.Identity) *fixture {
	t.Helper()
	s := &fixture{labfixture.StartFixture(t, ids...)}
	s.Driver = newDriver(t, s.BMC, options)
	return s
}

// logIns counts the attempts to open a session.
func (f *fixture) logIns() int {
	return labfixture.Count(f.BMC, func(r rf.Request) bool { return r.Method == http.MethodPost && strings.HasSuffix(r.Path, "/Sessions") })
}

// close closes the driver and checks that no session is left open.
func (f *fixture) close() {
	f.T.Helper()
	if err := f.Driver.(io.Closer).Close(); err != nil {
		f.T.Errorf("Close: %v", err)
	}
	f.noSessions()
}

// noSessions checks that all sessions are closed within a few seconds.
func (f *fixture) noSessions() {
	f.T.Helper()
	if !eventually(func() bool { return f.OpenSessions() == 0 }) {
		f.T.Errorf("%d sessions are left open", f.OpenSessions())
	}
}

// eventually reports whether the condition becomes true before an idle session would expire.
func eventually(condition func() bool) bool {
	for end := time.Now().Add(20 * time.Second); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// TestFaults checks that each fault that the driver does not tolerate causes an Unknown reading that explains it,
// whether the machine is on or off. The driver must leak no session, and recover when the fault ends.
func TestFaults(t *testing.T) {
	for _, f := range labfixture.Faults {
		t.Run(f.Name, func(t *testing.T) {
			t.Parallel()
			inVirtualTime(t, loggingOut, func(t *testing.T, s *virtualFixture) {
				for _, truth := range []fencing.PowerState{fencing.On, fencing.Off} {
					s.Driver = s.newVirtualDriver(loggingOut) // a new driver has no cached service root
					labfixture.SetPower(s.Machines[0], truth)
					s.Set(f.Quirk)
					s.Timeout = 5 * time.Second
					if f.Redfish.Kind == fencing.TimedOut {
						s.Timeout = 600 * time.Millisecond
					}
					r := s.Read()
					want := fencing.Unknown
					if f.Redfish.Kind == fencing.NoFailure {
						want = truth
					}
					if r.Power != want || r.SaysOff() != (want == fencing.Off) || r.Failure.Kind != f.Redfish.Kind || !strings.Contains(r.Failure.Message, f.Redfish.Text) {
						t.Errorf("machine %v: got %v, failure %v (%s); want %v, failure %v with %q", truth, r.Power, r.Failure.Kind, r.Failure.Message, want, f.Redfish.Kind, f.Redfish.Text)
					}
					s.Clear()
					s.Timeout = 5 * time.Second
					s.noSessions()
					if r := s.Read(); r.Failed() || r.Power != truth {
						t.Errorf("after the fault: got %v, failure %v (%s); want %v", r.Power, r.Failure.Kind, r.Failure.Message, truth)
					}
				}
			})
		})
	}
}

// TestRetryAfterIsReported checks that the BMC's Retry-After is reported, up to a limit of 5 minutes.
func TestRetryAfterIsReported(t *testing.T) {
	s := newFixture(t, "")
	for asked, want := range map[time.Duration]time.Duration{30 * time.Second: 30 * time.Second, 24 * time.Hour: 5 * time.Minute} {
		s.Set(rf.Unavailable(asked))
		if r := s.Read(); r.Failure.Kind != fencing.Busy || r.Failure.RetryAfter != want {
			t.Errorf("Retry-After %v: got %v, %v; want Busy, %v", asked, r.Failure.Kind, r.Failure.RetryAfter, want)
		}
	}
}

// TestEndlessBodyUsesLittleMemory checks that an endless response is read only up to the size limit.
func TestEndlessBodyUsesLittleMemory(t *testing.T) {
	s := newFixture(t, "")
	s.Set(rf.EndlessBody)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	s.Read()
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 32<<20 {
		t.Errorf("an endless response allocated %d MiB, want at most 32", got>>20)
	}
}

// TestNoSecondLoginForANewSession covers a BMC that restarts between the login and the next request. The driver must not log
// in again, because a locked account would look the same.
func TestNoSecondLoginForANewSession(t *testing.T) {
	s := newFixture(t, loggingOut)
	s.Read()
	opened := s.SessionsOpened()
	s.Set(rf.UnauthorizedNowAndThen(2))
	if r := s.Read(); r.Failure.Kind != fencing.Unauthorized || s.SessionsOpened() != opened+1 {
		t.Errorf("got %v, %d logins (%s); want Unauthorized after 1 login", r.Failure.Kind, s.SessionsOpened()-opened, r.Failure.Message)
	}
}

// TestSlowLogInIsClosed checks that a session is closed even if it opens after the call has timed out. Otherwise a
// slow BMC would run out of sessions.
func TestSlowLogInIsClosed(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Timeout = 300 * time.Millisecond
		s.Set(rf.Slow(s.Timeout + 200*time.Millisecond).At(rf.AreaSessions))
		if r := s.Read(); r.Failure.Kind != fencing.TimedOut {
			t.Errorf("got %v (%s), want TimedOut", r.Failure.Kind, r.Failure.Message)
		}
		if !eventually(func() bool { return s.SessionsOpened() == 1 && s.OpenSessions() == 0 }) {
			t.Errorf("got %d sessions opened, %d left; want 1 opened, none left", s.SessionsOpened(), s.OpenSessions())
		}
	})
}

// TestSessionDeleteFails checks that a BMC that responds to logouts with status 500 can still be read.
func TestSessionDeleteFails(t *testing.T) {
	s := newFixture(t, loggingOut)
	s.Set(rf.SessionDeleteFails)
	failedLogOuts := func() int {
		return labfixture.Count(s.BMC, func(r rf.Request) bool {
			return r.Method == http.MethodDelete && r.Status == http.StatusInternalServerError
		})
	}
	for readings := 1; readings <= 2; readings++ {
		wantPower(t, s.Read(), fencing.On)
		if !eventually(func() bool { return failedLogOuts() == readings }) {
			t.Fatalf("got %d failed logouts, want %d", failedLogOuts(), readings)
		}
	}
}
