package vsphere_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

func TestCommands(t *testing.T) {
	for name, x := range map[string]struct {
		on     bool
		change func(*lab.Machine, *providers.Machine)
		kind   fencing.FailureKind
		sent   int
	}{
		"off":                                   {false, func(*lab.Machine, *providers.Machine) {}, fencing.NoFailure, 1},
		"off, when off":                         {false, func(m *lab.Machine, _ *providers.Machine) { _ = m.ForceOff("test") }, fencing.NoFailure, 1},
		"off, when suspended":                   {false, func(m *lab.Machine, _ *providers.Machine) { _ = m.Suspend("test") }, fencing.NoFailure, 1},
		"on, when suspended":                    {true, func(m *lab.Machine, _ *providers.Machine) { _ = m.Suspend("test") }, fencing.Failed, 0},
		"on, and refused after it was accepted": {true, func(m *lab.Machine, _ *providers.Machine) { _ = m.PowerLoss("test") }, fencing.Failed, 1},
		"unproved":                              {false, func(_ *lab.Machine, m *providers.Machine) { m.Expected, m.System = fencing.Expectation{}, uuid }, fencing.Ambiguous, 0},
		"unproved, and allowed": {false, func(_ *lab.Machine, m *providers.Machine) {
			m.Expected, m.System, m.AllowUnproved = fencing.Expectation{}, uuid, true
		}, fencing.NoFailure, 1},
		"another machine": {false, func(_ *lab.Machine, m *providers.Machine) { m.Expected.UUID, m.AllowUnproved = another, true }, fencing.WrongMachine, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s, machines := startVCenter(t)
			m := node(s, uuid)
			x.change(machines[0], &m)
			d := driverFor(t, s, "1m")
			do, state := d.PowerOff, lab.Off
			if x.on {
				do, state = d.PowerOn, lab.On
			}
			if err := do(t.Context(), m); providertest.KindOf(err) != x.kind || s.Count("PowerOffVM_Task", "PowerOnVM_Task") != x.sent {
				t.Errorf("got error %v after %d commands, want failure %q after %d", err, s.Count("PowerOffVM_Task", "PowerOnVM_Task"), x.kind, x.sent)
			}
			if got := machines[0].Power(); x.kind == fencing.NoFailure && got != state {
				t.Errorf("the machine is %s, want %s", got, state)
			}
		})
	}
}

// TestLostCommandResponse checks that the driver does not repeat a command whose response was lost, and takes the
// result from the power state.
func TestLostCommandResponse(t *testing.T) {
	for _, executed := range []bool{true, false} {
		s, machines := startVCenter(t)
		s.Intercept(onMethod("PowerOffVM_Task", func(w http.ResponseWriter, _ *http.Request, _ vcenter.Call) bool {
			if executed {
				_ = machines[0].ForceOff("vcenter")
			}
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_ = conn.Close()
			}
			return true
		}))
		err := driverFor(t, s, "1m").PowerOff(t.Context(), node(s, uuid))
		if (err == nil) != executed || err != nil && !strings.Contains(err.Error(), "only later readings can confirm it") {
			t.Errorf("executed %t: got error %v, want nil if executed, and otherwise an unconfirmed command", executed, err)
		}
		if n := s.Count("PowerOffVM_Task"); n != 1 {
			t.Errorf("the command was sent %d times, want once", n)
		}
	}
}

// TestSessions checks that all calls share one session, which the driver replaces if vCenter ends it, and closes when
// it is no longer needed.
func TestSessions(t *testing.T) {
	s, _ := startVCenter(t)
	d, m := driverFor(t, s, "1m"), node(s, uuid)
	for range 3 {
		want(t, "reading", d.Read(t.Context(), m), fencing.On, fencing.NoFailure, "")
	}
	if n := s.Count("Login"); n != 1 || s.Sessions() != 1 {
		t.Errorf("got %d logins and %d sessions for three readings, want one of each", n, s.Sessions())
	}
	s.ForgetSessions()
	want(t, "in a session that has ended", d.Read(t.Context(), m), fencing.On, fencing.NoFailure, "")
	s.ForgetSessions()
	if err := d.PowerOff(t.Context(), m); err != nil || s.Count("PowerOffVM_Task") != 1 {
		t.Errorf("power-off in an expired session: got error %v after %d commands, want nil after one", err, s.Count("PowerOffVM_Task"))
	}
	if n := s.Count("Login"); n != 3 || s.Sessions() != 1 {
		t.Errorf("got %d logins and %d sessions, want 3 and 1", n, s.Sessions())
	}
	if err := d.(io.Closer).Close(); err != nil || s.Sessions() != 0 {
		t.Errorf("Close() = %v with %d sessions left, want nil and 0", err, s.Sessions())
	}
	want(t, "after it was closed", d.Read(t.Context(), m), fencing.Off, fencing.NoFailure, "")
	short := driverFor(t, s, "50ms")
	want(t, "with a short session", short.Read(t.Context(), m), fencing.Off, fencing.NoFailure, "")
	_ = d.(io.Closer).Close()
	for end := time.Now().Add(time.Minute); s.Sessions() > 0; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("got %d idle sessions, want 0", s.Sessions())
		}
	}
}

// TestLateLogin checks that the driver closes a session whose login completes after the reading has timed out.
func TestLateLogin(t *testing.T) {
	t.Parallel()
	s, _ := startVCenter(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	answer := make(chan struct{})
	s.Intercept(onMethod("Login", func(http.ResponseWriter, *http.Request, vcenter.Call) bool {
		cancel()
		<-answer
		return false
	}))
	d := driverFor(t, s, "1s") // This time applies if the login completes before the batch has noticed the timeout.
	want(t, "slow", d.Read(ctx, node(s, uuid)), fencing.Unknown, fencing.TimedOut, "")
	close(answer)
	for end := time.Now().Add(time.Minute); s.Count("Logout") == 0 || s.Sessions() > 0; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("got %d sessions after %d logouts, want no session and a logout", s.Sessions(), s.Count("Logout"))
		}
	}
}

// TestRejectedPasswordIsPaused checks that the driver does not retry a rejected password. vCenter would lock the
// account that all machines share.
func TestRejectedPasswordIsPaused(t *testing.T) {
	s, _ := startVCenter(t)
	d, m := driverFor(t, s, "1m"), node(s, uuid)
	m.Credentials.Password = "old"
	for range 5 {
		r := d.Read(t.Context(), m)
		want(t, "refused", r, fencing.Unknown, fencing.Unauthorized, "correct the credentials")
	}
	if n := s.Count("Login"); n != 1 {
		t.Errorf("got %d login attempts, want 1", n)
	}
	want(t, "the corrected Secret", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
}

// TestClosedConnection checks that a reading succeeds if the server closes an idle connection just as the driver
// reuses it.
func TestClosedConnection(t *testing.T) {
	s, _ := startVCenter(t)
	d := driverFor(t, s, "1m")
	want(t, "first", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
	var closed atomic.Bool
	s.Intercept(onMethod("RetrievePropertiesEx", func(w http.ResponseWriter, _ *http.Request, _ vcenter.Call) bool {
		if closed.Swap(true) {
			return false
		}
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_ = conn.Close()
		}
		return true
	}))
	want(t, "second", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
	if !closed.Load() {
		t.Error("no connection was closed")
	}
}
