package aws_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/aws"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/ec2api"
)

const (
	one = "i-00000000000000001"
	two = "i-00000000000000002"
)

var key = ec2api.Key{ID: "AKIDEXAMPLE", Secret: "example-secret"}

// account starts a mock API with one running instance.
func account(t *testing.T) *ec2api.Server {
	t.Helper()
	s := ec2api.Start(key)
	t.Cleanup(s.Close)
	s.Put(ec2api.Instance{ID: one, Zone: zone, State: "running", Launched: time.Now().Add(-time.Hour)})
	return s
}

// machine returns the machine of a Node whose spec.providerID names the instance.
func machine(id string) providers.Machine {
	return providers.Machine{
		Node: "node-1", Address: "aws:///" + zone + "/" + id,
		Expected:    fencing.Expectation{Identity: fencing.Identity{InstanceID: id}},
		Credentials: providers.Credentials{Username: key.ID, Password: key.Secret},
	}
}

func actions(s *ec2api.Server) string {
	var names []string
	for _, c := range s.Calls() {
		names = append(names, c.Action)
	}
	return strings.Join(names, " ")
}

func TestReadFailures(t *testing.T) {
	for name, x := range map[string]struct {
		options  string
		change   func(*ec2api.Server, *providers.Machine)
		kind     fencing.FailureKind
		wantText string
	}{
		"a deleted instance": {"", func(_ *ec2api.Server, m *providers.Machine) { *m = machine(two) }, fencing.NotFound, "check the region and account"},
		"an empty response": {"", func(s *ec2api.Server, _ *providers.Machine) {
			s.Intercept(respondWith(http.StatusOK, "<DescribeInstancesResponse><requestId>1</requestId><reservationSet/></DescribeInstancesResponse>"))
		}, fencing.NotFound, "eu-west-1 did not return " + one},
		"a response for another instance": {"", func(s *ec2api.Server, _ *providers.Machine) {
			s.Intercept(respondWith(http.StatusOK, instanceResponse(two, "<instanceState><name>stopped</name></instanceState>")))
		}, fencing.NotFound, "did not return " + one},
		"another account": {`, "account": "999999999999"`, nil, fencing.WrongMachine, ec2api.Account},
		"another zone":    {"", func(_ *ec2api.Server, m *providers.Machine) { m.Address = "eu-west-1b/" + one }, fencing.WrongMachine, zone},
		"expired credentials": {"", func(s *ec2api.Server, _ *providers.Machine) {
			s.Intercept(func(w http.ResponseWriter, _ *http.Request, _ ec2api.Call) bool {
				ec2api.WriteError(w, http.StatusBadRequest, "RequestExpired", "Request has expired.")
				return true
			})
		}, fencing.Unauthorized, "clock"},
		"an unknown state": {"", func(s *ec2api.Server, _ *providers.Machine) {
			s.Put(ec2api.Instance{ID: one, Zone: zone, State: "stopped-cold"})
		}, fencing.Malformed, "stopped-cold"},
		"a login page": {"", func(s *ec2api.Server, _ *providers.Machine) {
			s.Intercept(func(w http.ResponseWriter, _ *http.Request, _ ec2api.Call) bool {
				_, _ = io.WriteString(w, "<html><body>Log in</body></html>")
				return true
			})
		}, fencing.Malformed, "proxy"},
		"a Fargate node":     {"", func(_ *ec2api.Server, m *providers.Machine) { m.Address = "aws:///eu-west-1a/0b2/fargate-ip-10-0-1-2" }, fencing.Misconfigured, "Fargate"},
		"an empty password":  {"", func(_ *ec2api.Server, m *providers.Machine) { m.Credentials.Password = "" }, fencing.Misconfigured, "secret access key"},
		"system is set":      {"", func(_ *ec2api.Server, m *providers.Machine) { m.System = "1" }, fencing.Misconfigured, "system"},
		"fingerprint is set": {"", func(_ *ec2api.Server, m *providers.Machine) { m.Fingerprint = "00" }, fencing.Misconfigured, "tls.fingerprint"},
	} {
		t.Run(name, func(t *testing.T) {
			s, m := account(t), machine(one)
			if x.change != nil {
				x.change(s, &m)
			}
			r := newDriver(t, s, x.options).Read(t.Context(), m)
			if r.Power != fencing.Unknown || r.Failure.Kind != x.kind || !strings.Contains(r.Failure.Message, x.wantText) {
				t.Errorf("got %s with failure %s (%s), want Unknown with failure %s containing %q", r.Power, r.Failure.Kind, r.Failure.Message, x.kind, x.wantText)
			}
		})
	}
}

// TestConcurrentReadsAreBatched checks that concurrent readings in one zone share calls, and that a deleted instance
// does not fail the others.
func TestConcurrentReadsAreBatched(t *testing.T) {
	s := account(t)
	var ids []string
	for n := range 30 {
		ids = append(ids, fmt.Sprintf("i-000000000000001%02d", n))
		s.Put(ec2api.Instance{ID: ids[n], Zone: zone, State: "stopped"})
	}
	d := newDriver(t, s, "")
	aws.GatherLong(d)
	readAll := func(want fencing.FailureKind) {
		t.Helper()
		var wg sync.WaitGroup
		for _, id := range append(ids[:len(ids):len(ids)], two) {
			wg.Go(func() {
				r := d.Read(t.Context(), machine(id))
				if id == two && r.Failure.Kind != want || id != two && (!r.SaysOff() || r.Identity.InstanceID != id) {
					t.Errorf("%s: got %s for instance %q (%s), want Off for the same instance, or failure %q for %s", id, r.Power, r.Identity.InstanceID, r.Failure.Message, want, two)
				}
			})
		}
		wg.Wait()
	}
	readAll(fencing.NotFound)
	if n := len(s.Calls()); n > 15 {
		t.Errorf("got %d calls to isolate the deleted instance, want at most 15", n)
	}
	s.Put(ec2api.Instance{ID: two, Zone: zone, State: "running"})
	before := len(s.Calls())
	readAll(fencing.NoFailure)
	if calls := len(s.Calls()) - before; calls > 2 {
		t.Errorf("got %d calls for 31 concurrent readings, want at most 2", calls)
	}
}

func TestPages(t *testing.T) {
	s := account(t)
	s.Paged()
	if r := newDriver(t, s, "").Read(t.Context(), machine(one)); r.Power != fencing.On {
		t.Errorf("after an empty page: got %s (%s), want On", r.Power, r.Failure.Message)
	}
	s.Intercept(respondWith(http.StatusOK, "<DescribeInstancesResponse><reservationSet/><nextToken>again</nextToken></DescribeInstancesResponse>"))
	if r := newDriver(t, s, "").Read(t.Context(), machine(one)); r.Failure.Kind != fencing.Malformed {
		t.Errorf("endless pagination: got failure %s (%s), want Malformed", r.Failure.Kind, r.Failure.Message)
	}
}

// TestThrottledAccountIsPaused checks that the next reading in a throttled region sends no request.
func TestThrottledAccountIsPaused(t *testing.T) {
	s := account(t)
	d := newDriver(t, s, `, "callsPerSecond": 1`)
	s.Intercept(func(w http.ResponseWriter, _ *http.Request, _ ec2api.Call) bool {
		w.Header().Set("Retry-After", "60") // longer than a reading can wait
		ec2api.WriteError(w, http.StatusServiceUnavailable, "RequestLimitExceeded", "Request limit exceeded.")
		return true
	})
	if r := d.Read(t.Context(), machine(one)); r.Failure.Kind != fencing.Busy || !r.Failure.Throttled || r.Failure.RetryAfter != time.Minute {
		t.Errorf("got failure %s with retry after %s (%s), want a throttled Busy with the server's Retry-After", r.Failure.Kind, r.Failure.RetryAfter, r.Failure.Message)
	}
	s.Intercept(nil)
	before := len(s.Calls())
	if r := d.Read(t.Context(), machine(two)); r.Failure.Kind != fencing.Busy || !r.Failure.Throttled || r.Failure.RetryAfter == 0 || len(s.Calls()) != before {
		t.Errorf("during the pause: got failure %s after %d more calls (%s), want Busy with a retry delay and no calls", r.Failure.Kind, len(s.Calls())-before, r.Failure.Message)
	}
	other := machine(one)
	other.Address = "us-east-1/" + one
	if r := d.Read(t.Context(), other); r.Power != fencing.On {
		t.Errorf("another region: got failure %s (%s), want On", r.Failure.Kind, r.Failure.Message)
	}
}

func TestAddressSelectsTheRegion(t *testing.T) {
	s, m := account(t), machine(one)
	m.Address = "us-west-2/" + one
	newDriver(t, s, "").Read(t.Context(), m)
	if c := s.Calls()[0]; c.Region != "us-west-2" {
		t.Errorf("got a request for region %s, want us-west-2", c.Region)
	}
}

func TestCommands(t *testing.T) {
	refuse := func(code, message string) func(*ec2api.Server, *providers.Machine) {
		return func(s *ec2api.Server, _ *providers.Machine) {
			s.Intercept(func(w http.ResponseWriter, _ *http.Request, c ec2api.Call) bool {
				if c.Action == "DescribeInstances" {
					return false
				}
				ec2api.WriteError(w, http.StatusBadRequest, code, message)
				return true
			})
		}
	}
	put := func(i ec2api.Instance) func(*ec2api.Server, *providers.Machine) {
		return func(s *ec2api.Server, _ *providers.Machine) {
			i.ID, i.Zone = one, zone
			s.Put(i)
		}
	}
	for name, x := range map[string]struct {
		on      bool
		change  func(*ec2api.Server, *providers.Machine)
		kind    fencing.FailureKind
		actions string
	}{
		"stop":                      {false, nil, fencing.NoFailure, "DescribeInstances StopInstances"},
		"stop one that is stopping": {false, put(ec2api.Instance{State: "stopping"}), fencing.NoFailure, "DescribeInstances StopInstances"},
		"stop a terminated one":     {false, put(ec2api.Instance{State: "terminated"}), fencing.NoFailure, "DescribeInstances"},
		"start a terminated one":    {true, put(ec2api.Instance{State: "terminated"}), fencing.Failed, "DescribeInstances StartInstances DescribeInstances"},
		"instance store":            {false, put(ec2api.Instance{State: "running", RootDevice: "instance-store"}), fencing.Failed, "DescribeInstances"},
		"hibernating":               {false, put(ec2api.Instance{State: "stopping", Reason: "Client.UserInitiatedHibernate"}), fencing.Failed, "DescribeInstances"},
		"hibernated":                {false, put(ec2api.Instance{State: "stopped", Reason: "Client.UserInitiatedHibernate"}), fencing.Failed, "DescribeInstances"},
		"one-time spot": {false, refuse("UnsupportedOperation", "You can't stop the Spot Instance because it is associated with a one-time Spot Instance request."),
			fencing.Failed, "DescribeInstances StopInstances DescribeInstances"},
		"no capacity": {true, func(s *ec2api.Server, m *providers.Machine) {
			put(ec2api.Instance{State: "stopped"})(s, m)
			refuse("InsufficientInstanceCapacity", "There is no capacity.")(s, m)
		}, fencing.Busy, "DescribeInstances StartInstances DescribeInstances"},
		"unproved": {false, func(_ *ec2api.Server, m *providers.Machine) { m.Expected.InstanceID = "" }, fencing.Ambiguous, "DescribeInstances"},
		"unproved, and allowed": {false, func(_ *ec2api.Server, m *providers.Machine) { m.Expected.InstanceID, m.AllowUnproved = "", true },
			fencing.NoFailure, "DescribeInstances StopInstances"},
	} {
		t.Run(name, func(t *testing.T) {
			s, m := account(t), machine(one)
			if x.change != nil {
				x.change(s, &m)
			}
			d := newDriver(t, s, "")
			do := d.PowerOff
			if x.on {
				do = d.PowerOn
			}
			if err := do(t.Context(), m); providertest.KindOf(err) != x.kind || actions(s) != x.actions {
				t.Errorf("got error %v and calls %q, want failure %q and calls %q", err, actions(s), x.kind, x.actions)
			}
			for _, c := range s.Calls() {
				if f := c.Form; c.Action == "StopInstances" && (f.Get("Force") != "true" || f.Get("SkipOsShutdown") != "true" || f.Get("Hibernate") != "") {
					t.Errorf("got stop parameters %v, want Force and SkipOsShutdown without Hibernate", f)
				}
			}
		})
	}
}

// TestLostCommandResponse checks that the driver does not repeat a command whose response was lost, and takes the
// result from the power state.
func TestLostCommandResponse(t *testing.T) {
	for _, executed := range []bool{true, false} {
		s := account(t)
		s.Intercept(func(w http.ResponseWriter, _ *http.Request, c ec2api.Call) bool {
			if c.Action == "DescribeInstances" {
				return false
			}
			if executed {
				s.Put(ec2api.Instance{ID: one, Zone: zone, State: "stopped", Reason: "Client.UserInitiatedShutdown"})
			}
			conn, _, err := http.NewResponseController(w).Hijack()
			if err == nil {
				_ = conn.Close()
			}
			return true
		})
		err := newDriver(t, s, "").PowerOff(t.Context(), machine(one))
		if (err == nil) != executed || err != nil && !strings.Contains(err.Error(), "only later readings can confirm it") {
			t.Errorf("executed %t: got error %v, want nil if executed, and otherwise an unconfirmed command", executed, err)
		}
		if got, want := actions(s), "DescribeInstances StopInstances DescribeInstances"; got != want {
			t.Errorf("calls: got %q, want %q", got, want)
		}
	}
}

// TestSurveyFindsUnstoppableInstances checks that the periodic check reports an instance that EC2 cannot stop.
func TestSurveyFindsUnstoppableInstances(t *testing.T) {
	s := account(t)
	s.Put(ec2api.Instance{ID: one, Zone: zone, State: "running", RootDevice: "instance-store"})
	d := newDriver(t, s, "").(providers.Surveyor)
	if _, a := d.Survey(t.Context(), machine(one), true); a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "instance store") {
		t.Errorf("instance store: got %+v, want the power-off denied for that reason", a)
	}
	s.Put(ec2api.Instance{ID: one, Zone: zone, State: "running", Group: "workers"})
	s.Intercept(func(w http.ResponseWriter, _ *http.Request, c ec2api.Call) bool {
		if c.DryRun() {
			ec2api.WriteError(w, http.StatusBadRequest, "OperationNotPermitted", "Modify its 'disableApiStop' instance attribute.")
		}
		return c.DryRun()
	})
	r, a := d.Survey(t.Context(), machine(one), true)
	if a.PowerOff != fencing.Denied || !strings.Contains(a.Account, "disableApiStop") {
		t.Errorf("stop protection: got %+v, want the power-off denied for that reason", a)
	}
	if !strings.Contains(r.Raw, `"workers" may replace it`) {
		t.Errorf("got %s, want a note that the Auto Scaling group may replace the instance", r.Raw)
	}
}

// TestCancelledRead checks that cancellation ends a reading that has no deadline.
func TestCancelledRead(t *testing.T) {
	s := account(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.Intercept(func(w http.ResponseWriter, r *http.Request, c ec2api.Call) bool {
		cancel()
		return hang(w, r, c)
	})
	if r := newDriver(t, s, "").Read(ctx, machine(one)); r.Failure.Kind != fencing.TimedOut {
		t.Errorf("got failure %s (%s), want TimedOut", r.Failure.Kind, r.Failure.Message)
	}
}

// A dry run checks only permissions, so it passes for each of these instances.
func TestSurveyDeniesThePowerOffOfASpotInstanceInAGroupOrFleet(t *testing.T) {
	for i, want := range map[ec2api.Instance]fencing.Permission{
		{Lifecycle: "spot", Group: "workers"}: fencing.Denied,
		{Lifecycle: "spot", Fleet: "fleet-1"}: fencing.Denied,
		{Lifecycle: "spot", Fleet: "sfr-1"}:   fencing.Denied,
		{Lifecycle: "spot"}:                   fencing.Permitted, // Its request may be persistent.
		{Group: "workers", Fleet: "fleet-1"}:  fencing.Permitted,
	} {
		s := account(t)
		i.ID, i.Zone, i.State = one, zone, "running"
		s.Put(i)
		_, a := providers.Inspect(t.Context(), newDriver(t, s, ""), machine(one), true)
		if a.PowerOff != want || strings.Contains(a.Account, "mode Confirm") != (want == fencing.Denied) {
			t.Errorf("%+v: got %+v, want %s", i, a, want)
		}
	}
}
