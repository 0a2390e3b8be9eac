package providertest

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// testPowerOn checks that a machine starts, and that a running machine is not restarted.
func testPowerOn(t *testing.T, h Harness) {
	s := start(t, h)
	s.end.Set(fencing.Off)
	if err := s.powerOn(t); err != nil {
		t.Fatalf("power on: %v", err)
	}
	before := s.awaitOn(t)
	if err := s.powerOn(t); err != nil {
		t.Errorf("power on of a machine that is on: got %v, want success", err)
	}
	if h.Lacks[RefusesWhenOff] == "" {
		s.end.Play(RefusesWhenOff)
		if err := s.powerOn(t); err != nil {
			t.Errorf("power-on rejected because the machine is on: got %v, want success", err)
		}
		s.end.Play(Healthy)
	}
	if after := s.awaitOn(t); !after.Hints.LastReset.Equal(before.Hints.LastReset) {
		t.Error("PowerOn restarted a running machine")
	}
}

// testPowerOnRefused checks that a machine stays off if its identity or the account is wrong.
func testPowerOnRefused(t *testing.T, h Harness) {
	for name, v := range map[string]struct {
		needs  []Capability
		change func(*subject)
		kind   fencing.FailureKind
	}{
		"wrong machine": {[]Capability{Identity}, func(s *subject) {
			s.m.Expected = otherIdentity
			s.m.AllowUnproved = true
		}, fencing.WrongMachine},
		"no identity": {[]Capability{Identity, NoIdentity}, func(s *subject) { s.end.Play(NoIdentity) }, fencing.Ambiguous},
		"reader":      {[]Capability{Accounts, Privileges}, func(s *subject) { s.m.Credentials = s.spec.Reader }, fencing.Forbidden},
		"password":    {[]Capability{Accounts}, func(s *subject) { s.m.Credentials.Password = canary("wrong") }, fencing.Unauthorized},
	} {
		h.run(t, name, v.needs, func(t *testing.T) {
			s := start(t, h)
			s.end.Set(fencing.Off)
			v.change(s)
			before := s.commands()
			s.wantError(t, s.powerOn(t), v.kind)
			if v.kind != fencing.Forbidden && s.commands() != before {
				t.Error("a power command was sent")
			}
			if got := s.end.Get(); got != fencing.Off {
				t.Errorf("the machine is %v, want Off", got)
			}
		})
	}
}

// testPowerOnFaults checks that each fault returns a matching error by the deadline.
func testPowerOnFaults(t *testing.T, h Harness) {
	for _, f := range faults {
		h.run(t, string(f.name), []Capability{f.name}, func(t *testing.T) {
			s := start(t, h)
			s.end.Set(fencing.Off)
			s.end.Play(f.name)
			s.timeout = h.timeoutFor(f.kinds)
			s.allowOpenSessions = true
			err := s.powerOn(t)
			if f.name == NoState && err == nil {
				return // the state is not needed to power on
			}
			s.wantError(t, err, f.kinds...)
		})
	}
}

// awaitOn returns the first On reading.
func (s *subject) awaitOn(t *testing.T) fencing.Reading {
	t.Helper()
	for end := time.Now().Add(s.h.Timeout); ; time.Sleep(20 * time.Millisecond) {
		r := s.read(t)
		if r.Power == fencing.On && s.end.Get() == fencing.On {
			return r
		}
		if time.Now().After(end) {
			t.Fatalf("after the power-on: got %v, failure %v (%s), real state %v; want On", r.Power, r.Failure.Kind, r.Failure.Message, s.end.Get())
		}
	}
}
