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

// project starts a cloud with one server that runs.
func project(t *testing.T) *openstackapi.Cloud {
	t.Helper()
	c := openstackapi.Start(member, admin)
	t.Cleanup(c.Close)
	c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1})
	return c
}

// machine is the machine of a Node whose spec.providerID names the server.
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
		"another server answers":                 {"", withInterceptor(exceptLogin(respondWith(http.StatusOK, stopped(two)))), fencing.Malformed, "does not describe this server"},
		"no server in the answer":                {"", withInterceptor(exceptLogin(respondWith(http.StatusOK, `{"stopped": true}`))), fencing.Malformed, "proxy"},
		"a region that is not there":             {`, "region": "Mars"`, nil, fencing.Misconfigured, "RegionOne"},
		"regions, and none is chosen": {"", func(c *openstackapi.Cloud, _ *providers.Machine) { c.Regions("A", "B") },
			fencing.Misconfigured, "set options.region"},
		"a credential that is gone": {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Credentials.Username = "gone" },
			fencing.Unauthorized, "application credential does not exist"},
		"a log-in page":             {"", withInterceptor(respondWith(http.StatusOK, "<html>Log in</html>")), fencing.Malformed, "proxy"},
		"a redirect":                {"", withInterceptor(exceptLogin(respondWith(http.StatusFound, ""))), fencing.Malformed, "proxy"},
		"a token like none":         {"", withInterceptor(respondWith(http.StatusCreated, `{"token": {}}`)), fencing.Malformed, "no token"},
		"throttled":                 {"", withInterceptor(exceptLogin(respondWith(http.StatusTooManyRequests, "slow down"))), fencing.Busy, "slow down"},
		"an access rule is missing": {"", withInterceptor(exceptLogin(respondWith(http.StatusUnauthorized, "no"))), fencing.Unauthorized, "access rules"},
		"a role is missing":         {"", withInterceptor(exceptLogin(respondWith(http.StatusForbidden, "no"))), fencing.Forbidden, "role"},
		"half a credential":         {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Credentials.Password = "" }, fencing.Misconfigured, "application credential"},
		"a system":                  {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.System = "1" }, fencing.Misconfigured, "system"},
		"a pinned machine":          {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Fingerprint = "00" }, fencing.Misconfigured, "tls.fingerprint"},
		"no address":                {"", func(_ *openstackapi.Cloud, m *providers.Machine) { m.Address = "node-1" }, fencing.Misconfigured, "openstack:///UUID"},
	} {
		t.Run(name, func(t *testing.T) {
			c, m := project(t), machine(one)
			if x.change != nil {
				x.change(c, &m)
			}
			r := newDriver(t, c, x.options).Read(t.Context(), m)
			if r.Power != fencing.Unknown || r.Failure.Kind != x.kind || !strings.Contains(r.Failure.Message, x.wantText) {
				t.Errorf("%s, %s: %s; want %s with %q", r.Power, r.Failure.Kind, r.Failure.Message, x.kind, x.wantText)
			}
			if r.Failure.Throttled != (name == "throttled") {
				t.Errorf("Throttled is %t", r.Failure.Throttled)
			}
		})
	}
}

// TestLoginErrorsHaveNoAdviceForNova checks that no error of Keystone is explained as one about a server.
func TestLoginErrorsHaveNoAdviceForNova(t *testing.T) {
	for _, status := range []int{400, 401, 403, 404, 406, 409, 500} {
		c := project(t)
		c.Intercept(respondWith(status, "no"))
		d := newDriver(t, c, "")
		for _, f := range []fencing.Failure{d.Read(t.Context(), machine(one)).Failure, providers.FailureOf(d.PowerOff(t.Context(), machine(one)))} {
			if f.Kind == fencing.NotFound || !strings.Contains(f.Message, "log in at Keystone") || strings.Contains(f.Message, "Nova") ||
				strings.Contains(f.Message, "role") || (status == 404) != strings.Contains(f.Message, "options.authURL") {
				t.Errorf("HTTP %d: %s: %s", status, f.Kind, f.Message)
			}
		}
	}
}

// TestHostDown: who is told that the host is down knows that the record is old.
func TestHostDown(t *testing.T) {
	c, m := project(t), machine(one)
	c.Put(openstackapi.Server{ID: one, VM: "stopped", Power: 4, Host: "DOWN"})
	d := newDriver(t, c, "")
	if r := d.Read(t.Context(), m); !r.SaysOff() {
		t.Errorf("a member is not told, and reads %s: %s", r.Power, r.Failure.Message)
	}
	m.Credentials = providers.Credentials{Username: admin.ID, Password: admin.Secret}
	if r := d.Read(t.Context(), m); r.Power != fencing.Unknown || !strings.Contains(r.Failure.Message, `"DOWN"`) {
		t.Errorf("an administrator reads %s: %s", r.Power, r.Failure.Message)
	}
	// A stop that waits for a host that is gone never reads off.
	c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1, Host: "DOWN"})
	for range 3 {
		if err := d.PowerOff(t.Context(), machine(one)); err != nil {
			t.Error(err)
		}
		if r := d.Read(t.Context(), machine(one)); r.Power != fencing.PoweringOff {
			t.Errorf("stopped while the host is down: %s: %s", r.Power, r.Failure.Message)
		}
	}
}

// TestEvacuated: a server that was given another host may still run on the one that it had,
// unless its Node has been well since.
func TestEvacuated(t *testing.T) {
	for name, x := range map[string]struct {
		evacuatedAgo, healthyAgo time.Duration // before the reading; the Node is well only if it is not zero
		off                      bool
	}{
		"never":                                {0, 0, true},
		"just now":                             {time.Minute, 0, false},
		"after the Node was well":              {time.Minute, time.Hour, false},
		"while the Node was still called well": {2 * time.Minute, 90 * time.Second, false},
		"long before the Node was well":        {24 * time.Hour, time.Hour, true},
		"long ago, and nobody knows the Node":  {24 * time.Hour, 0, false},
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
					t.Fatalf("while it is well: %s: %s", r.Power, r.Failure.Message)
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
				t.Errorf("%s: %s", r.Power, r.Failure.Message)
			}
		})
	}
}

// TestHiddenActions: who may not see what was done to a server could never prove it off, and
// is told so while it is well.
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
		t.Errorf("while it is well: %s, %s: %s", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	c.Put(openstackapi.Server{ID: one, VM: "stopped", Power: 4})
	if r := d.Read(t.Context(), machine(one)); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Forbidden {
		t.Errorf("stopped: %s, %s: %s", r.Power, r.Failure.Kind, r.Failure.Message)
	}
}

// TestConcurrentReadsAreBatched: the machines that fall silent together are read together, page by
// page, without following the links that the cloud gives.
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
					t.Errorf("%s: %s %s: %s", id, r.Power, r.Identity.InstanceID, r.Failure.Message)
				}
			})
		}
		wg.Wait()
	}
	readAll(ids)
	if got := strings.Count(calls(c), "list"); got < 4 || got > 8 || strings.Contains(calls(c), "show") {
		t.Errorf("31 machines by %s", calls(c))
	}
	before := len(c.Calls())
	readAll(ids[:3])
	if got := c.Calls()[before:]; len(got) != 7 || got[0].Name != "show" { // and what was done to those that are off
		t.Errorf("4 machines by %+v", got)
	}
	// One part of the cloud is down: Nova fails for every list, and for the servers there.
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
				t.Errorf("%s: %s: %s", id, r.Power, r.Failure.Message)
			}
		})
	}
	wg.Wait()
}

// TestTokens: one log-in serves until its token ends or is taken back, and a command that
// meets its end is given once more.
func TestTokens(t *testing.T) {
	c := project(t)
	d := newDriver(t, c, "")
	read := func() {
		t.Helper()
		if r := d.Read(t.Context(), machine(one)); r.Power != fencing.On {
			t.Errorf("%s: %s", r.Power, r.Failure.Message)
		}
	}
	read()
	read()
	c.Revoke()
	read()
	if got := calls(c); got != "log in, show, show, show, log in, show" {
		t.Errorf("calls: %s", got)
	}
	// A token that ends within the minute is not begun with.
	c.TokensLive(30 * time.Second)
	c.Revoke()
	read()
	before := len(c.Calls())
	read()
	if got := c.Calls()[before]; got.Name != "log in" {
		t.Errorf("with a token that is about to end: %s", got.Name)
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
	if got := strings.Join(names, ", "); got != "show, os-stop, log in, os-stop" {
		t.Errorf("power off with a token that ends: %s", got)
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
		"stop":                      {false, nil, fencing.NoFailure, "show, os-stop"},
		"stop one in ERROR":         {false, put(openstackapi.Server{VM: "error", Power: 1}), fencing.NoFailure, "show, os-stop"},
		"stop one that is stopping": {false, put(openstackapi.Server{VM: "active", Power: 1, Task: "powering-off"}), fencing.NoFailure, "show"},
		"stop a stopped one":        {false, put(openstackapi.Server{VM: "stopped", Power: 4}), fencing.NoFailure, "show"},
		"stop a rescued one":        {false, put(openstackapi.Server{VM: "rescued", Power: 1}), fencing.Failed, "show, os-stop, show"},
		"stop a locked one":         {false, put(openstackapi.Server{VM: "active", Power: 1, Locked: true}), fencing.Failed, "show, os-stop, show"},
		"stop a paused one":         {false, put(openstackapi.Server{VM: "paused", Power: 3}), fencing.Failed, "show"},
		"start one in ERROR":        {true, put(openstackapi.Server{VM: "error", Power: 4}), fencing.Failed, "show, os-start, show"},
		"start a shelved one":       {true, put(openstackapi.Server{VM: "shelved", Power: 4}), fencing.Failed, "show, os-start, show"},
		"unproved":                  {false, func(_ *openstackapi.Cloud, m *providers.Machine) { m.Expected.InstanceID = "" }, fencing.Ambiguous, "show"},
		"unproved, and allowed": {false, func(_ *openstackapi.Cloud, m *providers.Machine) { m.Expected.InstanceID, m.AllowUnproved = "", true },
			fencing.NoFailure, "show, os-stop"},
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
				t.Errorf("%v by %s; want kind %q by %s", err, calls(c), x.kind, x.calls)
			}
		})
	}
}

// TestLostCommandResponse: the command is not sent a second time, and the state decides.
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
			t.Errorf("carried out %t: %v", executed, err)
		}
		if got := calls(c); got != "log in, show, show" { // the aborted one is not counted
			t.Errorf("calls %s", got)
		}
	}
}

// TestSurveyFindsLocks before the server has to be stopped.
func TestSurveyFindsLocks(t *testing.T) {
	c := project(t)
	c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1, Locked: true})
	d := newDriver(t, c, "").(providers.Surveyor)
	if r, a := d.Survey(t.Context(), machine(one), true); a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "unlock") || !strings.Contains(r.Raw, "locked") {
		t.Errorf("locked: %+v, %s", a, r.Raw)
	}
	m := machine(one)
	m.Credentials = providers.Credentials{Username: admin.ID, Password: admin.Secret}
	if _, a := d.Survey(t.Context(), m, true); a.PowerOff != fencing.PermissionUnknown {
		t.Errorf("locked, for an administrator: %+v", a)
	}
}

// TestCancelledRead: a call ends when its caller has had enough.
func TestCancelledRead(t *testing.T) {
	c := project(t)
	ctx, cancel := context.WithCancel(t.Context())
	c.Intercept(func(w http.ResponseWriter, r *http.Request, call openstackapi.Call) bool {
		cancel()
		return hang(w, r, call)
	})
	if r := newDriver(t, c, "").Read(ctx, machine(one)); r.Failure.Kind != fencing.TimedOut {
		t.Errorf("%s: %s", r.Failure.Kind, r.Failure.Message)
	}
}

func TestSurveyWarnsAboutAReader(t *testing.T) {
	for _, readOnly := range []bool{true, false} {
		c := openstackapi.Start(openstackapi.Credential{ID: member.ID, Secret: member.Secret, ReadOnly: readOnly})
		t.Cleanup(c.Close)
		c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1})
		for _, powerOff := range []bool{true, false} {
			_, a := providers.Survey(t.Context(), newDriver(t, c, ""), machine(one), powerOff)
			if want := readOnly && powerOff; strings.Contains(a.Foreseen, "--role member") != want {
				t.Errorf("reader %t, power-off %t: got %q, want a warning: %t", readOnly, powerOff, a.Foreseen, want)
			}
		}
	}
}
