package providertest

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
)

// Run runs the conformance suite.
func Run(t *testing.T, h Harness) {
	h = h.checked(t)
	before := goleak.IgnoreCurrent()
	unidentified := []Capability{NoIdentity}
	if h.Lacks[Identity] != "" {
		unidentified = nil // no fault is needed
	}
	for _, test := range []struct {
		name  string
		run   func(*testing.T, Harness)
		needs []Capability
	}{
		{"power", testPower, nil},
		{"cycle", testCycle, nil},
		{"transitional", testTransitional, []Capability{PoweringOff}},
		{"suspended", testSuspended, []Capability{Suspended}},
		{"identity in every byte order", testIdentityOrders, []Capability{Identity, UUID}},
		{"no identity", testNoIdentity, unidentified},
		{"wrong machine", testWrongMachine, []Capability{Identity}},
		{"wrong password", testWrongPassword, []Capability{Accounts}},
		{"reader", testReader, []Capability{Accounts, Privileges}},
		{"survey", testSurvey, nil},
		{"survey under faults", testSurveyFaults, nil},
		{"power off", testPowerOff, nil},
		{"power off when off", testPowerOffWhenOff, nil},
		{"power off under faults", testPowerOffFaults, nil},
		{"power on", testPowerOn, nil},
		{"power on refused", testPowerOnRefused, nil},
		{"power on under faults", testPowerOnFaults, nil},
		{"faults", testFaults, nil},
		{"slow", testSlow, []Capability{Slow}},
		{"stale responses", testStaleResponses, []Capability{Slow}},
		{"cancelled", testCancelled, nil},
		{"concurrent", testConcurrent, nil},
	} {
		h.run(t, test.name, test.needs, func(t *testing.T) { test.run(t, h) })
	}
	// The endpoints are closed, so remaining goroutines belong to the driver.
	if err := goleak.Find(before); err != nil {
		t.Errorf("the driver leaked goroutines: %v", err)
	}
}

// testPower checks that readings follow the power state.
func testPower(t *testing.T, h Harness) {
	s := start(t, h)
	for _, want := range []fencing.PowerState{fencing.On, fencing.Off, fencing.On} {
		s.end.Set(want)
		r := s.read(t)
		if r.Failed() || r.Power != want {
			t.Errorf("got %v, failure %v (%s); want %v", r.Power, r.Failure.Kind, r.Failure.Message, want)
		}
		if r.Hints.Conflict != "" {
			t.Errorf("got conflict %q, want none for a healthy machine", r.Hints.Conflict)
		}
		if r.Driver == "" {
			t.Error("the reading does not name its driver")
		}
		if r.Raw == "" {
			t.Error("the reading has no raw response")
		}
	}
}

// testCycle checks that a machine reads Off during a power cycle. Whether it stays off is not the
// driver's decision.
func testCycle(t *testing.T, h Harness) {
	s := start(t, h)
	for range 2 {
		s.end.Set(fencing.Off)
		if r := s.read(t); r.Power != fencing.Off {
			t.Errorf("during a power cycle: got %v, failure %v (%s); want Off", r.Power, r.Failure.Kind, r.Failure.Message)
		}
		s.end.Set(fencing.On)
		if r := s.read(t); r.Power != fencing.On {
			t.Errorf("after a power cycle: got %v, failure %v (%s); want On", r.Power, r.Failure.Kind, r.Failure.Message)
		}
	}
}

// testTransitional checks that a machine is not Off while it shuts down, because it can still
// write.
func testTransitional(t *testing.T, h Harness) {
	s := start(t, h)
	s.end.Set(fencing.PoweringOff)
	if r := s.read(t); r.Power == fencing.Off || r.Failed() {
		t.Errorf("machine is powering off: got %v, failure %v (%s); want a successful reading other than Off", r.Power, r.Failure.Kind, r.Failure.Message)
	}
}

// testSuspended checks that a suspended machine is not Off, because it resumes with its memory
// (S12).
func testSuspended(t *testing.T, h Harness) {
	s := start(t, h)
	s.end.Set(fencing.Suspended)
	if r := s.read(t); r.Power == fencing.Off || r.Failed() {
		t.Errorf("machine is suspended: got %v, failure %v (%s); want a successful reading other than Off", r.Power, r.Failure.Kind, r.Failure.Message)
	}
}

// testReader checks that a read-only account can read but cannot power off.
func testReader(t *testing.T, h Harness) {
	s := start(t, h)
	s.m.Credentials = s.spec.Reader
	r := s.read(t)
	if r.Failed() || r.Power != fencing.On {
		t.Errorf("with a read-only account: got %v, failure %v (%s); want On", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	if match, why := s.m.Expected.Match(r.Identity); h.Lacks[Identity] == "" && match != fencing.IdentityProved {
		t.Errorf("with a read-only account: got %v (%s), want a proved identity", match, why)
	}
	s.wantError(t, s.powerOff(t), fencing.Forbidden)
	if got := s.end.Get(); got != fencing.On {
		t.Errorf("after a power-off by a read-only account, the machine is %v, want On", got)
	}
}

// testWrongPassword checks that a rejected login is Unauthorized. A call may make at most one
// attempt, because BMCs lock accounts. A driver may cache the rejection.
func testWrongPassword(t *testing.T, h Harness) {
	s := start(t, h)
	s.m.Credentials.Password = canary("wrong")
	attempts := func() int {
		if h.Lacks[CountsLogIns] != "" {
			return 0
		}
		return s.end.LogIns()
	}
	before := attempts()
	r := s.read(t)
	if r.Power != fencing.Unknown || r.Failure.Kind != fencing.Unauthorized {
		t.Errorf("with a wrong password: got %v, failure %v (%s); want Unknown, failure Unauthorized", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	s.wantError(t, s.powerOff(t), fencing.Unauthorized)
	if h.Lacks[CountsLogIns] == "" {
		if got := attempts() - before; got < 1 || got > 2 {
			t.Errorf("two calls with a wrong password made %d login attempts, want 1 or 2", got)
		}
	} else {
		t.Logf("not applicable: attempts are not counted: %s", h.Lacks[CountsLogIns])
	}
	s.m.Credentials.Username = "nobody"
	if r := s.read(t); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Unauthorized {
		t.Errorf("with an unknown user: got %v, failure %v (%s); want Unknown, failure Unauthorized", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	if got := s.end.Get(); got != fencing.On {
		t.Errorf("after a power-off with a wrong password, the machine is %v, want On", got)
	}
}
