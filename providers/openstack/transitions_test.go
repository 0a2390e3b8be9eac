package openstack_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
)

func machineAs(who openstackapi.Credential) providers.Machine {
	m := machine(one)
	m.Credentials = providers.Credentials{Username: who.ID, Password: who.Secret}
	return m
}

func wantStates(t *testing.T, d providers.Driver, m providers.Machine, states ...fencing.PowerState) {
	t.Helper()
	for i, want := range states {
		if r := d.Read(t.Context(), m); r.Power != want {
			t.Errorf("reading %d: got %s (%s; %s), want %s", i+1, r.Power, r.Raw, r.Failure.Message, want)
		}
	}
}

func TestRestartsReadAsPoweringOn(t *testing.T) {
	for _, who := range []openstackapi.Credential{member, admin} {
		c := project(t)
		d := newDriver(t, c, "")
		c.HardReboot(one)
		wantStates(t, d, machineAs(who), fencing.PoweringOn, fencing.On)
		c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1, Host: "DOWN"})
		c.Evacuate(one)
		wantStates(t, d, machineAs(who), fencing.PoweringOn, fencing.PoweringOn, fencing.On)
	}
}

// An evacuated server is stopped only if its node has since been healthy, because no proof could follow otherwise.
func TestStopAfterAnEvacuation(t *testing.T) {
	read := func(ctx context.Context, d providers.Driver) { d.Read(ctx, machine(one)) }
	inspect := func(ctx context.Context, d providers.Driver) { providers.Inspect(ctx, d, machine(one), true) }
	for name, x := range map[string]struct {
		ago     time.Duration
		query   func(context.Context, providers.Driver)
		level   priority.Level
		stopped bool
	}{
		"just now":                         {0, inspect, priority.Check, false},
		"before a periodic check":          {time.Hour, inspect, priority.Check, true},
		"before the power watch's reading": {time.Hour, read, priority.Watch, true},
		"before a case's reading":          {time.Hour, read, priority.Case, false},
		"before a case's permission test":  {time.Hour, inspect, priority.Case, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := project(t)
			c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1, Evacuated: time.Now().Add(-x.ago)})
			d := newDriver(t, c, "")
			x.query(priority.With(t.Context(), x.level), d)
			err := d.PowerOff(t.Context(), machine(one))
			if (err == nil) != x.stopped || strings.Contains(calls(c), "os-stop") != x.stopped {
				t.Fatalf("got %v after the calls %q; want a stop: %t", err, calls(c), x.stopped)
			}
			if x.stopped {
				wantStates(t, d, machine(one), fencing.PoweringOff, fencing.Off)
			}
		})
	}
}

func TestNoStopWithoutTheHistory(t *testing.T) {
	c := project(t)
	c.Intercept(func(w http.ResponseWriter, r *http.Request, call openstackapi.Call) bool {
		return call.Name == "actions" && respondWith(http.StatusInternalServerError, "")(w, r, call)
	})
	if err := newDriver(t, c, "").PowerOff(t.Context(), machine(one)); err == nil || strings.Contains(calls(c), "os-stop") {
		t.Errorf("got %v after the calls %q, want an error and no stop", err, calls(c))
	}
}

// A stop for a dead host outlives an evacuation. Only an account that sees host_status can avoid it, and it proves nothing.
func TestStopForADeadHost(t *testing.T) {
	for who, finally := range map[openstackapi.Credential]fencing.PowerState{member: fencing.Unknown, admin: fencing.On} {
		c, m := project(t), machineAs(who)
		c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1, Host: "DOWN"})
		d := newDriver(t, c, "")
		if err := d.PowerOff(t.Context(), m); (err != nil) != who.Admin {
			t.Errorf("got %v; want a refusal: %t", err, who.Admin)
		}
		c.Evacuate(one)
		wantStates(t, d, m, fencing.PoweringOn, fencing.PoweringOn, fencing.On)
		c.RestoreHost(one)
		wantStates(t, d, m, fencing.On, finally)
	}
}

func TestCredentialLimits(t *testing.T) {
	for name, x := range map[string]struct {
		who       openstackapi.Credential
		wantError string
	}{
		"in its last hour": {openstackapi.Credential{Expires: time.Now().Add(30 * time.Minute)}, ""},
		"expired":          {openstackapi.Credential{Expires: time.Now().Add(-time.Minute)}, "has expired"},
		"only reader":      {openstackapi.Credential{ReadOnly: true}, "stopping and starting need --role member"},
		"only member":      {openstackapi.Credential{OnlyMember: true}, "reading needs --role reader"},
	} {
		t.Run(name, func(t *testing.T) {
			x.who.ID, x.who.Secret = member.ID, member.Secret
			c := openstackapi.Start(x.who)
			t.Cleanup(c.Close)
			c.Put(openstackapi.Server{ID: one, VM: "active", Power: 1})
			err := newDriver(t, c, "").PowerOff(t.Context(), machine(one))
			if (err == nil) != (x.wantError == "") || err != nil && !strings.Contains(providers.FailureOf(err).Message, x.wantError) {
				t.Errorf("got %v, want %q", err, x.wantError)
			}
		})
	}
}

func TestServerOfAnotherProject(t *testing.T) {
	c := project(t)
	c.Put(openstackapi.Server{ID: one, VM: "stopped", Power: 4, OtherProject: true})
	wantStates(t, newDriver(t, c, ""), machineAs(member), fencing.Unknown)
	wantStates(t, newDriver(t, c, ""), machineAs(admin), fencing.Off)
}
