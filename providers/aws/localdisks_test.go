package aws_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/ec2api"
)

func TestPowerOffKeepsAnInstanceStore(t *testing.T) {
	for _, x := range []struct {
		kind, options  string
		hasStore, kept bool
		lookups        int
	}{
		{kind: "i4i.xlarge", hasStore: true, kept: true, lookups: 1},
		{kind: "m6id.large", hasStore: true, kept: true, lookups: 1},
		{kind: "c5ad.large", hasStore: true, kept: true, lookups: 1},
		{kind: "r5dn.large", hasStore: true, kept: true, lookups: 1},
		{kind: "g5.xlarge", hasStore: true, kept: true, lookups: 1},
		{kind: "m3.large", hasStore: true, kept: true, lookups: 1},
		{kind: "i4i.xlarge", hasStore: true, options: `, "discardLocalDisks": true`},
		{kind: "inf2.xlarge", lookups: 1},
		{kind: "t3a.medium"}, {kind: "m7i-flex.large"}, {kind: "c6gn.large"}, {kind: "r5.metal"},
	} {
		t.Run(x.kind+x.options, func(t *testing.T) {
			s := account(t)
			s.Put(ec2api.Instance{ID: one, Zone: zone, State: "running", Type: x.kind, InstanceStore: x.hasStore})
			drivertest.CheckLocalDisks(t, newDriver(t, s, x.options), machine(one), x.kept, func() bool { return s.Get(one).State != "running" })
			if got := strings.Count(actions(s), "DescribeInstanceTypes"); got != x.lookups {
				t.Errorf("got %d lookups of the type, want %d", got, x.lookups)
			}
		})
	}
}

// A new leader's command can precede its first periodic check.
func TestCommandLooksUpAnUnknownType(t *testing.T) {
	s := account(t)
	s.Put(ec2api.Instance{ID: one, Zone: zone, State: "running", Type: "i4i.xlarge", InstanceStore: true})
	d := newDriver(t, s, "")
	providers.Inspect(t.Context(), d, machine(one), false)
	if got := actions(s); got != "DescribeInstances" {
		t.Errorf("got the calls %q without mode Fence, want only DescribeInstances", got)
	}
	if err := d.PowerOff(t.Context(), machine(one)); err == nil || s.Get(one).State != "running" {
		t.Errorf("got the error %v and the state %s, want a refusal", err, s.Get(one).State)
	}
}

func TestTypeThatCannotBeLookedUpIsNotStopped(t *testing.T) {
	failWith := func(status int, code string) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) { ec2api.WriteError(w, status, code, "No.") }
	}
	for name, x := range map[string]struct {
		respond func(http.ResponseWriter)
		want    fencing.Permission
	}{
		"the role lacks the action": {nil, fencing.Denied},
		"the type is unknown":       {failWith(http.StatusBadRequest, "InvalidInstanceType"), fencing.Denied},
		"an empty response": {func(w http.ResponseWriter) {
			_, _ = w.Write([]byte("<DescribeInstanceTypesResponse><instanceTypeSet/></DescribeInstanceTypesResponse>"))
		}, fencing.Denied},
		"an outage": {failWith(http.StatusInternalServerError, "InternalError"), fencing.PermissionUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			s := ec2api.Start(ec2api.Key{ID: key.ID, Secret: key.Secret, NoTypes: x.respond == nil})
			t.Cleanup(s.Close)
			s.Put(ec2api.Instance{ID: one, Zone: zone, State: "running", Type: "inf2.xlarge"})
			s.Intercept(func(w http.ResponseWriter, _ *http.Request, c ec2api.Call) bool {
				fails := x.respond != nil && c.Action == "DescribeInstanceTypes"
				if fails {
					x.respond(w)
				}
				return fails
			})
			d := newDriver(t, s, "")
			r, a := providers.Inspect(t.Context(), d, machine(one), true)
			if r.Power != fencing.On || a.PowerOff != x.want || strings.Contains(a.Account, "ec2:DescribeInstanceTypes") != (x.want == fencing.Denied) {
				t.Errorf("got %s and %+v, want On and the permission %q, with the action's name in a denial", r.Power, a, x.want)
			}
			if err := d.PowerOff(t.Context(), machine(one)); err == nil || s.Get(one).State != "running" {
				t.Errorf("got the error %v and the state %s, want a refusal", err, s.Get(one).State)
			}
			s.Intercept(nil)
			if err := d.PowerOff(t.Context(), machine(one)); x.respond != nil && err != nil {
				t.Errorf("once the lookup works: got the error %v, want a stop", err)
			}
		})
	}
}

// The disks of an instance that someone else has stopped are already lost, and only a forced stop ends one that is stuck.
func TestInstanceStoreBlocksNothingAfterAStop(t *testing.T) {
	s := account(t)
	d := newDriver(t, s, "")
	for _, state := range []string{"stopping", "stopped"} {
		s.Put(ec2api.Instance{ID: one, Zone: zone, State: state, Type: "i4i.xlarge", InstanceStore: true})
		if err := d.PowerOff(t.Context(), machine(one)); err != nil {
			t.Errorf("%s: got the error %v, want none", state, err)
		}
	}
	if r := d.Read(t.Context(), machine(one)); !r.SaysOff() {
		t.Errorf("got %s (%s), want Off", r.Power, r.Failure.Message)
	}
	if err := d.PowerOn(t.Context(), machine(one)); err != nil {
		t.Errorf("got the error %v for a power-on, want none", err)
	}
}
