package openstack_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
)

const (
	one = "6ba7b810-9dad-41d1-80b4-000000000001"
	two = "6ba7b810-9dad-41d1-80b4-000000000002"
)

var (
	member = openstackapi.Credential{ID: "0a1b", Secret: "example-secret"}
	admin  = openstackapi.Credential{ID: "2c3d", Secret: "admin-secret", Admin: true}
)

// project starts a mock cloud with one running server.
func project(t *testing.T) *openstackapi.Cloud {
	t.Helper()
	c := openstackapi.Start(member, admin)
	t.Cleanup(c.Close)
	c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1})
	return c
}

// machine returns the machine of a Node whose spec.providerID names the server.
func machine(id string) providers.Machine {
	return providers.Machine{
		Node: "node-1", Address: "openstack:///" + id,
		Expected:    fencing.Expectation{Identity: fencing.Identity{InstanceID: id}},
		Credentials: providers.Credentials{Username: member.ID, Password: member.Secret},
	}
}

func calls(c *openstackapi.Cloud) string {
	var names []string
	for _, call := range c.Calls() {
		names = append(names, call.Name)
	}
	return strings.Join(names, ", ")
}

func TestReadFailures(t *testing.T) {
	type change = func(*openstackapi.Cloud, *providers.Machine)
	withInterceptor := func(i interceptor) change {
		return func(c *openstackapi.Cloud, _ *providers.Machine) { c.Intercept(i) }
	}
	stopped := func(id string) string {
		return `{"server": {"id": "` + id + `", "OS-EXT-STS:vm_state": "stopped", "OS-EXT-STS:task_state": null, "OS-EXT-STS:power_state": 4}}`
	}
	for name, x := range map[string]struct {
		options  string
		change   change
		kind     fencing.FailureKind
		wantText string
	}{
		"a deleted server, or another project's": {"", func(_ *openstackapi.Cloud, m *providers.Machine) { *m = machine(two) }, fencing.NotFound, "Not found does not mean powered off"},
		"a response for another server":          {"", withInterceptor(exceptLogin(respondWith(http.StatusOK, stopped(two)))), fencing.Malformed, "does not describe this server"},
		"no server in the response":              {"", withInterceptor(exceptLogin(respondWith(http.StatusOK, `{"stopped": true}`))), fencing.Malformed, "proxy"},
		"an unknown region":                      {`, "region": "Mars"`, nil, fencing.Misconfigured, "RegionOne"},
		"an ambiguous region": {"", func(c *openstackapi.Cloud, _ *providers.Machine) { c.Regions("A", "B") },
			fencing.Misconfigured, "set options.region"},
		"a credential that is gone": {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Credentials.Username = "gone" },
			fencing.Unauthorized, "application credential does not exist"},
		"a login page":              {"", withInterceptor(respondWith(http.StatusOK, "<html>Log in</html>")), fencing.Malformed, "proxy"},
		"a redirect":                {"", withInterceptor(exceptLogin(respondWith(http.StatusFound, ""))), fencing.Malformed, "proxy"},
		"a login without a token":   {"", withInterceptor(respondWith(http.StatusCreated, `{"token": {}}`)), fencing.Malformed, "no token"},
		"throttled":                 {"", withInterceptor(exceptLogin(respondWith(http.StatusTooManyRequests, "slow down"))), fencing.Busy, "slow down"},
		"an access rule is missing": {"", withInterceptor(exceptLogin(respondWith(http.StatusUnauthorized, "no"))), fencing.Unauthorized, "access rules"},
		"a role is missing":         {"", withInterceptor(exceptLogin(respondWith(http.StatusForbidden, "no"))), fencing.Forbidden, "role"},
		"an empty password":         {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Credentials.Password = "" }, fencing.Misconfigured, "application credential"},
		"system is set":             {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.System = "1" }, fencing.Misconfigured, "system"},
		"fingerprint is set":        {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Fingerprint = "00" }, fencing.Misconfigured, "tls.fingerprint"},
		"no address":                {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Address = "node-1" }, fencing.Misconfigured, "openstack:///UUID"},
	} {
		t.Run(name, func(t *testing.T) {
			c, m := project(t), machine(one)
			if x.change != nil {
				x.change(c, &m)
			}
			r := newDriver(t, c, x.options).Read(t.Context(), m)
			if r.Power != fencing.Unknown || r.Failure.Kind != x.kind || !strings.Contains(r.Failure.Message, x.wantText) {
				t.Errorf("got %s with failure %s (%s), want Unknown with failure %s containing %q", r.Power, r.Failure.Kind, r.Failure.Message, x.kind, x.wantText)
			}
			if r.Failure.Throttled != (name == "throttled") {
				t.Errorf("got Throttled %t, want true only for a rate limit", r.Failure.Throttled)
			}
		})
	}
}

// TestLoginErrorsHaveNoAdviceForNova checks that a Keystone error is never explained as a problem with a server.
func TestLoginErrorsHaveNoAdviceForNova(t *testing.T) {
	for _, status := range []int{400, 401, 403, 404, 406, 409, 500} {
		c := project(t)
		c.Intercept(respondWith(status, "no"))
		d := newDriver(t, c, "")
		for _, f := range []fencing.Failure{d.Read(t.Context(), machine(one)).Failure, providers.FailureOf(d.PowerOff(t.Context(), machine(one)))} {
			if f.Kind == fencing.NotFound || !strings.Contains(f.Message, "log in at Keystone") || strings.Contains(f.Message, "Nova") ||
				strings.Contains(f.Message, "role") || (status == 404) != strings.Contains(f.Message, "options.authURL") {
				t.Errorf("HTTP %d: got failure %s (%s), want advice only about the Keystone login", status, f.Kind, f.Message)
			}
		}
	}
}

// TestHostDown checks that the driver treats a record as stale if the account can see that the host is down.
func TestHostDown(t *testing.T) {
	c, m := project(t), machine(one)
	c.Put(openstackapi.Server{ID: one, VM: "stopped", Power: 4, Host: "DOWN"})
	d := newDriver(t, c, "")
	if r := d.Read(t.Context(), m); !r.SaysOff() {
		t.Errorf("a member, who cannot see the host's status: got %s (%s), want Off", r.Power, r.Failure.Message)
	}
	m.Credentials = providers.Credentials{Username: admin.ID, Password: admin.Secret}
	if r := d.Read(t.Context(), m); r.Power != fencing.Unknown || !strings.Contains(r.Failure.Message, `"DOWN"`) {
		t.Errorf("an administrator: got %s (%s), want Unknown because the host is DOWN", r.Power, r.Failure.Message)
	}
	// A server whose stop is waiting for a dead host never reads Off.
	c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1, Host: "DOWN"})
	for range 3 {
		if err := d.PowerOff(t.Context(), machine(one)); err != nil {
			t.Error(err)
		}
		if r := d.Read(t.Context(), machine(one)); r.Power != fencing.PoweringOff {
			t.Errorf("stopped while the host is down: got %s (%s), want PoweringOff", r.Power, r.Failure.Message)
		}
	}
}

// TestEvacuated checks that an evacuated server does not read Off unless its Node has been healthy since. It may
// still be running on its previous host.
func TestEvacuated(t *testing.T) {
	for name, x := range map[string]struct {
		evacuatedAgo, healthyAgo time.Duration // Both count back from the reading. Zero means never.
		off                      bool
	}{
		"never":                               {0, 0, true},
		"just now":                            {time.Minute, 0, false},
		"after the Node was healthy":          {time.Minute, time.Hour, false},
		"while the Node still seemed healthy": {2 * time.Minute, 90 * time.Second, false},
		"long before the Node was healthy":    {24 * time.Hour, time.Hour, true},
		"long ago, never seen healthy":        {24 * time.Hour, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			c, m := project(t), machine(one)
			now := time.Now()
			clock := now.Add(-x.healthyAgo)
			d, err := openstack.New(providers.Settings{
				Name: "cloud", TLS: providers.TLS{CA: c.CAPEM()}, Now: func() time.Time { return clock },
				Options: fmt.Appendf(nil, `{"authURL": %q}`, c.AuthURL()),
			})
			if err != nil {
				t.Fatal(err)
			}
			if x.healthyAgo > 0 {
				if r, _ := d.(providers.Surveyor).Survey(t.Context(), m, false); r.Power != fencing.On {
					t.Fatalf("while the Node is healthy: got %s (%s), want On", r.Power, r.Failure.Message)
				}
			}
			clock = now
			stopped := openstackapi.Server{ID: one, VM: "stopped", Power: 4}
			if x.evacuatedAgo > 0 {
				stopped.Evacuated = now.Add(-x.evacuatedAgo)
			}
			c.Put(stopped)
			r := d.Read(t.Context(), m)
			if r.SaysOff() != x.off || !x.off && !strings.Contains(r.Failure.Message, "may still be running on its previous host") {
				t.Errorf("got %s (%s); want Off: %t, and otherwise a warning about the previous host", r.Power, r.Failure.Message, x.off)
			}
		})
	}
}

// TestHiddenActions checks that an account that cannot read a server's action history cannot prove it off, and that
// the periodic check reports this in advance.
func TestHiddenActions(t *testing.T) {
	c := project(t)
	c.Intercept(exceptLogin(func(w http.ResponseWriter, _ *http.Request, call openstackapi.Call) bool {
		if call.Name == "actions" {
			openstackapi.WriteError(w, http.StatusForbidden, "forbidden", "Policy doesn't allow it to be performed.")
		}
		return call.Name == "actions"
	}))
	d := newDriver(t, c, "")
	if r, _ := d.(providers.Surveyor).Survey(t.Context(), machine(one), false); r.Failure.Kind != fencing.Forbidden {
		t.Errorf("running: got %s with failure %s (%s), want Forbidden", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	c.Put(openstackapi.Server{ID: one, VM: "stopped", Power: 4})
	if r := d.Read(t.Context(), machine(one)); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Forbidden {
		t.Errorf("stopped: got %s with failure %s (%s), want Unknown and Forbidden", r.Power, r.Failure.Kind, r.Failure.Message)
	}
}

// TestConcurrentReadsAreBatched checks that concurrent readings share a paginated list, without following the links
// in the responses.
func TestConcurrentReadsAreBatched(t *testing.T) {
	c := project(t)
	c.PerPage(10)
	var ids []string
	for n := range 30 {
		ids = append(ids, fmt.Sprintf("6ba7b810-9dad-41d1-80b4-1000000000%02d", n))
		c.Put(openstackapi.Server{ID: ids[n], VM: "stopped", Power: 4})
	}
	d := newDriver(t, c, "")
	openstack.GatherLong(d)
	readAll := func(ids []string) {
		t.Helper()
		var wg sync.WaitGroup
		for _, id := range append(ids[:len(ids):len(ids)], two) {
			wg.Go(func() {
				r := d.Read(t.Context(), machine(id))
				if id == two && r.Failure.Kind != fencing.NotFound || id != two && (!r.SaysOff() || r.Identity.InstanceID != id) {
					t.Errorf("%s: got %s for server %q (%s), want Off for the same server, or NotFound if it was deleted", id, r.Power, r.Identity.InstanceID, r.Failure.Message)
				}
			})
		}
		wg.Wait()
	}
	readAll(ids)
	if got := strings.Count(calls(c), "list"); got < 4 || got > 8 || strings.Count(calls(c), "show") != 1 {
		t.Errorf("got calls %q for 31 machines, want 4 to 8 lists, and a show for the missing one", calls(c))
	}
	before := len(c.Calls())
	readAll(ids[:3])
	if got := c.Calls()[before:]; len(got) != 8 || got[0].Name != "show" { // Each stopped server also needs its action history, and the missing one is confirmed.
		t.Errorf("got calls %+v for 4 machines, want 8 that start with show", got)
	}
	// Part of the cloud is down, so Nova fails every list, and every request for a server in that part.
	c.Intercept(exceptLogin(func(w http.ResponseWriter, _ *http.Request, call openstackapi.Call) bool {
		if call.Name != "list" && call.ID != two {
			return false
		}
		openstackapi.WriteError(w, http.StatusInternalServerError, "computeFault", "Unexpected API Error.")
		return true
	}))
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() {
			if r := d.Read(t.Context(), machine(id)); !r.SaysOff() {
				t.Errorf("%s: got %s (%s), want Off", id, r.Power, r.Failure.Message)
			}
		})
	}
	wg.Wait()
}

// A machine that is not found counts as terminated when its Node is deleted, and then raises no split-brain alert.
func TestServerInADownCellIsNotMissing(t *testing.T) {
	for _, servers := range []int{1, 4, 30} {
		c := project(t)
		d := newDriver(t, c, "")
		openstack.GatherLong(d)
		var wg sync.WaitGroup
		for n := range servers {
			s := openstackapi.Server{ID: fmt.Sprintf("6ba7b810-9dad-41d1-80b4-1000000000%02d", n), VM: "stopped", Power: 4, CellDown: n%2 == 0}
			c.Put(s)
			wg.Go(func() {
				if r := d.Read(t.Context(), machine(s.ID)); r.SaysOff() == s.CellDown || (r.Failure.Kind == fencing.Failed) != s.CellDown {
					t.Errorf("server %d of %d: got %s with failure %s, want Failed in the down cell, and Off in the other", n, servers, r.Power, r.Failure.Kind)
				}
			})
		}
		wg.Wait()
	}
}

// TestTokens checks that the driver reuses a token until it expires or is revoked, and repeats a command that was
// rejected for that reason.
func TestTokens(t *testing.T) {
	c := project(t)
	d := newDriver(t, c, "")
	read := func() {
		t.Helper()
		if r := d.Read(t.Context(), machine(one)); r.Power != fencing.On {
			t.Errorf("got %s (%s), want On", r.Power, r.Failure.Message)
		}
	}
	read()
	read()
	c.Revoke()
	read()
	if got, want := calls(c), "log in, show, show, show, log in, show"; got != want {
		t.Errorf("calls: got %q, want %q", got, want)
	}
	// The driver does not reuse a token that expires within a minute.
	c.TokensLive(30 * time.Second)
	c.Revoke()
	read()
	before := len(c.Calls())
	read()
	if got := c.Calls()[before]; got.Name != "log in" {
		t.Errorf("with a token that is about to expire: got the call %q, want a login", got.Name)
	}
	c.TokensLive(time.Hour)
	read()
	before = len(c.Calls())
	c.Intercept(func(_ http.ResponseWriter, _ *http.Request, call openstackapi.Call) bool {
		if call.Name == "os-stop" {
			c.Intercept(nil)
			c.Revoke()
		}
		return false
	})
	if err := d.PowerOff(t.Context(), machine(one)); err != nil {
		t.Error(err)
	}
	var names []string
	for _, call := range c.Calls()[before:] {
		names = append(names, call.Name)
	}
	if got, want := strings.Join(names, ", "), "show, actions, os-stop, log in, os-stop"; got != want {
		t.Errorf("calls for a power-off with a revoked token: got %q, want %q", got, want)
	}
}

func TestCommands(t *testing.T) {
	put := func(s openstackapi.Server) func(*openstackapi.Cloud, *providers.Machine) {
		return func(c *openstackapi.Cloud, _ *providers.Machine) {
			s.ID = one
			c.Put(s)
		}
	}
	for name, x := range map[string]struct {
		on     bool
		change func(*openstackapi.Cloud, *providers.Machine)
		kind   fencing.FailureKind
		calls  string
	}{
		"stop":                      {false, nil, fencing.NoFailure, "show, actions, os-stop"},
		"stop one in ERROR":         {false, put(openstackapi.Server{VM: "error", Power: 1}), fencing.NoFailure, "show, actions, os-stop"},
		"stop one that is stopping": {false, put(openstackapi.Server{VM: "active", Power: 1, Task: "powering-off"}), fencing.NoFailure, "show"},
		"stop a stopped one":        {false, put(openstackapi.Server{VM: "stopped", Power: 4}), fencing.NoFailure, "show"},
		"stop a rescued one":        {false, put(openstackapi.Server{VM: "rescued", Power: 1}), fencing.Failed, "show, actions, os-stop, show, actions"},
		"stop a locked one":         {false, put(openstackapi.Server{VM: "active", Power: 1, Locked: true}), fencing.Failed, "show, actions, os-stop, show, actions"},
		"stop during a backup":      {false, put(openstackapi.Server{VM: "active", Power: 1, Task: "image_uploading"}), fencing.Busy, "show, actions, os-stop, show, actions"},
		"stop a paused one":         {false, put(openstackapi.Server{VM: "paused", Power: 3}), fencing.Failed, "show"},
		"start one in ERROR":        {true, put(openstackapi.Server{VM: "error", Power: 4}), fencing.Failed, "show, os-start, show"},
		"start a shelved one":       {true, put(openstackapi.Server{VM: "shelved", Power: 4}), fencing.Failed, "show, os-start, show"},
		"start one without a host":  {true, put(openstackapi.Server{VM: "shelved_offloaded", Power: 4}), fencing.Failed, "show, os-start, show"},
		"unproved":                  {false, func(_ *openstackapi.Cloud, m *providers.Machine) { m.Expected.InstanceID = "" }, fencing.Ambiguous, "show, actions"},
		"unproved, and allowed": {false, func(_ *openstackapi.Cloud, m *providers.Machine) { m.Expected.InstanceID, m.AllowUnproved = "", true },
			fencing.NoFailure, "show, actions, os-stop"},
	} {
		t.Run(name, func(t *testing.T) {
			c, m := project(t), machine(one)
			if x.change != nil {
				x.change(c, &m)
			}
			d := newDriver(t, c, "")
			do := d.PowerOff
			if x.on {
				do = d.PowerOn
			}
			if err := do(t.Context(), m); providertest.KindOf(err) != x.kind || calls(c) != "log in, "+x.calls {
				t.Errorf("got error %v and calls %q, want failure %q and, after the login, calls %q", err, calls(c), x.kind, x.calls)
			}
		})
	}
}

// TestLostCommandResponse checks that the driver does not repeat a command whose response was lost, and takes the
// result from the power state.
func TestLostCommandResponse(t *testing.T) {
	for _, executed := range []bool{true, false} {
		c := project(t)
		c.Intercept(func(_ http.ResponseWriter, _ *http.Request, call openstackapi.Call) bool {
			if call.Name != "os-stop" {
				return false
			}
			if executed {
				c.Put(openstackapi.Server{ID: one, VM: "stopped", Power: 4})
			}
			panic(http.ErrAbortHandler)
		})
		err := newDriver(t, c, "").PowerOff(t.Context(), machine(one))
		if (err == nil) != executed || err != nil && !strings.Contains(err.Error(), "only later readings can confirm it") {
			t.Errorf("executed %t: got error %v, want nil if executed, and otherwise an unconfirmed command", executed, err)
		}
		if got, want := strings.ReplaceAll(calls(c), ", actions", ""), "log in, show, show"; got != want { // The mock does not record the aborted call.
			t.Errorf("calls: got %q, want %q", got, want)
		}
	}
}

// TestSurveyFindsLocks checks that the periodic check reports a lock that would prevent a power-off.
func TestSurveyFindsLocks(t *testing.T) {
	c := project(t)
	c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1, Locked: true})
	d := newDriver(t, c, "").(providers.Surveyor)
	if r, a := d.Survey(t.Context(), machine(one), true); a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "unlock") || !strings.Contains(r.Raw, "locked") {
		t.Errorf("got %+v (%s), want the power-off denied because of the lock", a, r.Raw)
	}
	m := machine(one)
	m.Credentials = providers.Credentials{Username: admin.ID, Password: admin.Secret}
	if _, a := d.Survey(t.Context(), m, true); a.PowerOff != fencing.PermissionUnknown {
		t.Errorf("locked, for an administrator: got %+v, want an unknown permission", a)
	}
}

// TestCancelledRead checks that cancellation ends a reading that has no deadline.
func TestCancelledRead(t *testing.T) {
	c := project(t)
	ctx, cancel := context.WithCancel(t.Context())
	c.Intercept(func(w http.ResponseWriter, r *http.Request, call openstackapi.Call) bool {
		cancel()
		return hang(w, r, call)
	})
	if r := newDriver(t, c, "").Read(ctx, machine(one)); r.Failure.Kind != fencing.TimedOut {
		t.Errorf("got failure %s (%s), want TimedOut", r.Failure.Kind, r.Failure.Message)
	}
}

func TestSurveyWarnsAboutAReader(t *testing.T) {
	for _, readOnly := range []bool{true, false} {
		c := openstackapi.Start(openstackapi.Credential{ID: member.ID, Secret: member.Secret, ReadOnly: readOnly})
		t.Cleanup(c.Close)
		c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1})
		for _, powerOff := range []bool{true, false} {
			_, a := providers.Survey(t.Context(), newDriver(t, c, ""), machine(one), powerOff)
			if want := readOnly && powerOff; strings.Contains(a.OffWarning, "--role member") != want {
				t.Errorf("reader %t, power-off %t: got %q, want a warning: %t", readOnly, powerOff, a.OffWarning, want)
			}
		}
	}
}
