package providertest

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// testPowerOff checks that the machine powers off and then reads Off.
func testPowerOff(t *testing.T, h Harness) {
	s := start(t, h)
	if err := s.powerOff(t); err != nil {
		t.Fatalf("power off: %v", err)
	}
	s.awaitOff(t)
}

// testPowerOffWhenOff checks that PowerOff is idempotent, even if the endpoint rejects the command.
func testPowerOffWhenOff(t *testing.T, h Harness) {
	s := start(t, h)
	s.end.Set(fencing.Off)
	for range 2 {
		if err := s.powerOff(t); err != nil {
			t.Errorf("power off of a machine that is off: got %v, want success", err)
		}
		if got := s.end.Get(); got != fencing.Off {
			t.Fatalf("the machine is %v, want Off", got)
		}
	}
	if reason := h.Lacks[RefusesWhenOff]; reason != "" {
		t.Logf("not applicable: refusal when off: %s", reason)
		return
	}
	s.end.Play(RefusesWhenOff)
	if err := s.powerOff(t); err != nil {
		t.Errorf("power-off rejected because the machine is off: got %v, want success", err)
	}
}

// testPowerOffFaults checks that each fault returns a matching error by the deadline.
func testPowerOffFaults(t *testing.T, h Harness) {
	for _, f := range faults {
		h.run(t, string(f.name), []Capability{f.name}, func(t *testing.T) {
			s := start(t, h)
			s.end.Play(f.name)
			s.timeout = h.timeoutFor(f.kinds)
			s.allowOpenSessions = true
			err := s.powerOff(t)
			if f.name == NoState && err == nil {
				return // the state is not needed to power off
			}
			s.wantError(t, err, f.kinds...)
		})
	}
}

// awaitOff waits for an Off reading, and checks that the machine is really off.
func (s *subject) awaitOff(t *testing.T) {
	t.Helper()
	end := time.Now().Add(s.h.Timeout)
	for {
		r := s.read(t)
		if r.SaysOff() {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("after the power-off: got %v, failure %v (%s); want Off", r.Power, r.Failure.Kind, r.Failure.Message)
		}
		time.Sleep(20 * time.Millisecond)
	}
	if got := s.end.Get(); got != fencing.Off {
		t.Errorf("the reading is Off, but the machine is %v", got)
	}
}
