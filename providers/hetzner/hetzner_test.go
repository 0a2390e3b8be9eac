package hetzner_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hetzner"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/hetznerapi"
)

var token = hetznerapi.Token{User: "#ws+example", Secret: "example-secret"}

// project starts the mock APIs with one running cloud server.
func project(t *testing.T) *hetznerapi.Hetzner {
	t.Helper()
	h := hetznerapi.Start(token)
	t.Cleanup(h.Close)
	h.Put(hetznerapi.Server{ID: 42, Status: "running"})
	return h
}

// machine returns the machine of a Node with this provider ID.
func machine(providerID string) providers.Machine {
	return providers.Machine{
		Node: "node-1", Address: providerID,
		Expected:    fencing.Expectation{Identity: fencing.Identity{InstanceID: providerID}},
		Credentials: providers.Credentials{Username: token.User, Password: token.Secret},
	}
}

func calls(h *hetznerapi.Hetzner) string {
	var names []string
	for _, c := range h.Calls() {
		names = append(names, c.Name)
	}
	return strings.Join(names, ", ")
}

func TestReadFailures(t *testing.T) {
	type change = func(*hetznerapi.Hetzner, *providers.Machine)
	withInterceptor := func(i interceptor) change {
		return func(h *hetznerapi.Hetzner, _ *providers.Machine) { h.Intercept(i) }
	}
	for name, x := range map[string]struct {
		change   change
		kind     fencing.FailureKind
		wantText string
	}{
		"a deleted server, or another project's": {func(_ *hetznerapi.Hetzner, m *providers.Machine) { *m = machine("hcloud://7") }, fencing.NotFound, "Not found does not mean powered off"},
		"a response for another server":          {withInterceptor(respondWith(http.StatusOK, `{"server": {"id": 7, "status": "off"}}`)), fencing.Malformed, "does not describe this server"},
		"no server in the response":              {withInterceptor(respondWith(http.StatusOK, `{}`)), fencing.Malformed, "proxy"},
		"a login page":                           {withInterceptor(respondWith(http.StatusOK, "<html>Log in</html>")), fencing.Malformed, "proxy"},
		"a redirect":                             {withInterceptor(respondWith(http.StatusFound, "{}")), fencing.Malformed, "proxy"},
		"a bad gateway":                          {withInterceptor(respondWith(http.StatusBadGateway, "")), fencing.Failed, "HTTP 502"},
		"throttled":                              {withInterceptor(failWith(http.StatusTooManyRequests, "rate_limit_exceeded")), fencing.Busy, "exceeded Hetzner's rate limit"},
		"an invalid token":                       {func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.Credentials.Password = "a\nb" }, fencing.Misconfigured, "characters"},
		"no token":                               {func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.Credentials.Password = "" }, fencing.Misconfigured, "no password"},
		"system is set":                          {func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.System = "1" }, fencing.Misconfigured, "system"},
		"fingerprint is set":                     {func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.Fingerprint = "00" }, fencing.Misconfigured, "tls.fingerprint"},
		"no address":                             {func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.Address = "node-1" }, fencing.Misconfigured, "hcloud://ID"},
	} {
		t.Run(name, func(t *testing.T) {
			h, m := project(t), machine("hcloud://42")
			x.change(h, &m)
			r := newDriver(t, h).Read(t.Context(), m)
			if r.Power != fencing.Unknown || r.Failure.Kind != x.kind || !strings.Contains(r.Failure.Message, x.wantText) {
				t.Errorf("got %s with failure %s (%s), want Unknown with failure %s containing %q", r.Power, r.Failure.Kind, r.Failure.Message, x.kind, x.wantText)
			}
		})
	}
}

// TestConcurrentReadsAreBatched checks that concurrent readings share a paginated list, and that a deleted server
// does not fail the others.
func TestConcurrentReadsAreBatched(t *testing.T) {
	h := project(t)
	d := newDriver(t, h)
	hetzner.GatherLong(d)
	for id := range int64(120) {
		h.Put(hetznerapi.Server{ID: 100 + id, Status: "off"})
	}
	var wg sync.WaitGroup
	for id := range 120 {
		wg.Go(func() {
			address := fmt.Sprintf("hcloud://%d", 100+id)
			if r := d.Read(t.Context(), machine(address)); !r.SaysOff() || r.Identity.InstanceID != address {
				t.Errorf("%s: got %s for server %q (%s), want Off for the same server", address, r.Power, r.Identity.InstanceID, r.Failure.Message)
			}
		})
	}
	wg.Go(func() {
		if r := d.Read(t.Context(), machine("hcloud://7")); r.Failure.Kind != fencing.NotFound {
			t.Errorf("deleted server: got %s (%s), want NotFound", r.Power, r.Failure.Message)
		}
	})
	wg.Wait()
	if n := len(h.Calls()); n < 3 || n > 9 {
		t.Errorf("got calls %q for 121 servers, want 3 to 9 calls", calls(h))
	}
	h.Intercept(respondWith(http.StatusOK, `{"servers": [], "meta": {"pagination": {"page": 1, "next_page": 2}}}`))
	wg.Go(func() { d.Read(t.Context(), machine("hcloud://100")) })
	if r := d.Read(t.Context(), machine("hcloud://101")); r.Failure.Kind != fencing.Malformed {
		t.Errorf("endless pagination: got failure %s (%s), want Malformed", r.Failure.Kind, r.Failure.Message)
	}
	wg.Wait()
}

// TestThrottledProjectIsPaused checks that the next reading in a throttled project sends no request.
func TestThrottledProjectIsPaused(t *testing.T) {
	h := project(t)
	d := newDriver(t, h)
	h.Intercept(failWith(http.StatusTooManyRequests, "rate_limit_exceeded"))
	if r := d.Read(t.Context(), machine("hcloud://42")); r.Failure.Kind != fencing.Busy || !r.Failure.Throttled || r.Failure.RetryAfter == 0 {
		t.Errorf("got failure %s with retry after %s (%s), want a throttled Busy with the server's Retry-After", r.Failure.Kind, r.Failure.RetryAfter, r.Failure.Message)
	}
	h.Intercept(nil)
	before := len(h.Calls())
	if r := d.Read(t.Context(), machine("hcloud://42")); r.Failure.Kind != fencing.Busy || r.Failure.RetryAfter == 0 || len(h.Calls()) != before {
		t.Errorf("during the pause: got failure %s after %d more calls (%s), want Busy with a retry delay and no calls", r.Failure.Kind, len(h.Calls())-before, r.Failure.Message)
	}
}

func TestCommands(t *testing.T) {
	put := func(s hetznerapi.Server) func(*hetznerapi.Hetzner, *providers.Machine) {
		return func(h *hetznerapi.Hetzner, _ *providers.Machine) {
			s.ID = 42
			h.Put(s)
		}
	}
	for name, x := range map[string]struct {
		on     bool
		change func(*hetznerapi.Hetzner, *providers.Machine)
		kind   fencing.FailureKind
		calls  string
	}{
		"stop":               {false, put(hetznerapi.Server{Status: "running"}), fencing.NoFailure, "show, poweroff"},
		"stop while locked":  {false, put(hetznerapi.Server{Status: "running", Locked: true}), fencing.Busy, "show, poweroff, show"},
		"stop while off":     {false, put(hetznerapi.Server{Status: "off"}), fencing.NoFailure, "show, poweroff"},
		"start while locked": {true, put(hetznerapi.Server{Status: "off", Locked: true}), fencing.Busy, "show, poweron, show"},
		"start":              {true, put(hetznerapi.Server{Status: "off"}), fencing.NoFailure, "show, poweron"},
		"another machine":    {false, func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.Expected.InstanceID = "hrobot://42" }, fencing.WrongMachine, "show"},
		"unproved":           {false, func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.Expected.InstanceID = "" }, fencing.Ambiguous, "show"},
		"unproved, and allowed": {false, func(_ *hetznerapi.Hetzner, m *providers.Machine) { m.Expected.InstanceID, m.AllowUnproved = "", true },
			fencing.NoFailure, "show, poweroff"},
	} {
		t.Run(name, func(t *testing.T) {
			h, m := project(t), machine("hcloud://42")
			x.change(h, &m)
			d := newDriver(t, h)
			do := d.PowerOff
			if x.on {
				do = d.PowerOn
			}
			if err := do(t.Context(), m); providertest.KindOf(err) != x.kind || calls(h) != x.calls {
				t.Errorf("got error %v and calls %q, want failure %q and calls %q", err, calls(h), x.kind, x.calls)
			}
		})
	}
}

// TestLostCommandResponse checks that the driver does not repeat a command whose response was lost, and takes the
// result from the power state.
func TestLostCommandResponse(t *testing.T) {
	for _, executed := range []bool{true, false} {
		h := project(t)
		h.Intercept(func(_ http.ResponseWriter, _ *http.Request, c hetznerapi.Call) bool {
			if c.Name != "poweroff" {
				return false
			}
			if executed {
				h.Put(hetznerapi.Server{ID: 42, Status: "off"})
			}
			panic(http.ErrAbortHandler)
		})
		err := newDriver(t, h).PowerOff(t.Context(), machine("hcloud://42"))
		if (err == nil) != executed || err != nil && !strings.Contains(err.Error(), "only later readings can confirm it") {
			t.Errorf("executed %t: got error %v, want nil if executed, and otherwise an unconfirmed command", executed, err)
		}
		if got, want := calls(h), "show, poweroff, show"; got != want {
			t.Errorf("calls: got %q, want %q", got, want)
		}
	}
}

// TestDedicated checks that a dedicated server reads only On or Unknown, and that the driver sends Robot no power
// command.
func TestDedicated(t *testing.T) {
	h := project(t)
	d := newDriver(t, h)
	m := machine("hrobot://321")
	for status, want := range map[string]fencing.PowerState{
		"running": fencing.On, "not supported": fencing.Unknown, "shut off": fencing.Unknown, "off": fencing.Unknown, "Running": fencing.Unknown,
	} {
		h.PutDedicated(321, status)
		r := d.Read(t.Context(), m)
		if r.Power != want || (want == fencing.Unknown) != r.Failed() || r.Identity.InstanceID != "hrobot://321" {
			t.Errorf("status %q: got %s with identity %+v (%s), want %s for hrobot://321", status, r.Power, r.Identity, r.Failure.Message, want)
		}
	}
	h.PutDedicated(321, "running")
	for _, do := range []func() error{
		func() error { return d.PowerOff(t.Context(), m) }, func() error { return d.PowerOn(t.Context(), m) },
	} {
		if err := do(); providertest.KindOf(err) != fencing.Failed || !strings.Contains(err.Error(), "nothing was sent") {
			t.Errorf("got error %v, want Failed with nothing sent", err)
		}
	}
	if _, a := d.(providers.Surveyor).Survey(t.Context(), m, true); a.PowerOff != fencing.Denied {
		t.Errorf("got %+v, want the power-off denied", a)
	}
	if strings.Contains(calls(h), "power") {
		t.Errorf("got calls %q, want no power command", calls(h))
	}
	if r := d.Read(t.Context(), machine("hrobot://7")); r.Failure.Kind != fencing.NotFound {
		t.Errorf("another account's server: got failure %s (%s), want NotFound", r.Failure.Kind, r.Failure.Message)
	}
	h.Intercept(failWith(http.StatusForbidden, "RATE_LIMIT_EXCEEDED"))
	if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Busy || r.Failure.RetryAfter == 0 {
		t.Errorf("throttled with 403: got failure %s (%s), want Busy with a retry delay", r.Failure.Kind, r.Failure.Message)
	}
}

// TestRobotLoginAndRateLimits checks that the driver sends a rejected password only once, because Robot blocks a
// client after three failed logins. It also checks that the driver limits its request rate.
func TestRobotLoginAndRateLimits(t *testing.T) {
	h := project(t)
	d := newDriver(t, h)
	h.PutDedicated(321, "running")
	m := machine("hrobot://321")
	m.Credentials.Password = "hunter2"
	for range 5 {
		if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Unauthorized || strings.Contains(r.Failure.Message, "hunter2") {
			t.Errorf("got failure %s (%s), want Unauthorized without the password", r.Failure.Kind, r.Failure.Message)
		}
	}
	if n := len(h.Calls()); n != 1 {
		t.Errorf("the rejected password was sent %d times, want once", n)
	}
	if r := d.Read(t.Context(), machine("hrobot://321")); r.Power != fencing.On {
		t.Errorf("with the corrected password: got %s (%s), want On", r.Power, r.Failure.Message)
	}
	// The driver allows a burst of 50 requests.
	for n := range 100 {
		r := d.Read(t.Context(), machine("hrobot://321"))
		if r.Failure.Kind == fencing.Busy && strings.Contains(r.Failure.Message, "reached its rate limit") && n > 40 {
			return
		}
	}
	t.Errorf("Robot got %d consecutive requests, want the driver to stop at about 50", len(h.Calls()))
}

// Hetzner replaces the mainboard of a dedicated server, which keeps its number and its disks, and gets another system UUID.
func TestDedicatedServerSurvivesANewMainboard(t *testing.T) {
	h := project(t)
	h.PutDedicated(321, "running")
	d, m := newDriver(t, h), machine("hrobot://321")
	m.Expected.UUID = "7c9e6679-7425-40de-944b-e07fc1f90001"
	m.Expected.Learned = m.Expected.Learn(d.Read(t.Context(), m))
	m.Expected.UUID = "7c9e6679-7425-40de-944b-e07fc1f90002"
	if match, why := m.Expected.Match(d.Read(t.Context(), m).Identity); match != fencing.IdentityProved {
		t.Errorf("got %s (%s), want Proved", match, why)
	}
}
