package drivertest

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Clock is a clock that only Advance changes. It is safe for concurrent use.
type Clock struct{ elapsed atomic.Int64 }

// Now returns the current time.
func (c *Clock) Now() time.Time {
	return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(c.elapsed.Load()))
}

// Advance moves the clock forward.
func (c *Clock) Advance(d time.Duration) { c.elapsed.Add(int64(d)) }

// Lockout is a test against an endpoint that locks an account after failed logins.
type Lockout struct {
	API interface {
		EnforceLimits(now func() time.Time)
		Lockouts() int
	}
	// New and Settings create the driver. Run sets Settings.Now.
	New      providers.Factory
	Settings providers.Settings
	// Machine has correct credentials.
	Machine providers.Machine
	// Settle, if set, waits until the endpoint has counted a failed login that it does not acknowledge.
	Settle func()
}

// Run checks that an hour of readings with a wrong password does not lock the account, so that the corrected password
// works immediately. It then checks that the driver recovers from a lockout that other clients have caused.
func (l Lockout) Run(t *testing.T) {
	var clock Clock
	l.Settings.Now = clock.Now
	l.API.EnforceLimits(clock.Now)
	interval := fencing.DefaultPolicy().ReadInterval
	wrong := l.Machine
	wrong.Credentials.Password = "cAnArY-outdated"
	reject := func(d providers.Driver, m providers.Machine) {
		t.Helper()
		if r := d.Read(t.Context(), m); r.Failure.Kind != fencing.Unauthorized || strings.Contains(r.Failure.Message, "cAnArY") {
			t.Fatalf("got %v, failure %v (%s); want Unauthorized without the password", r.Power, r.Failure.Kind, r.Failure.Message)
		}
		if l.Settle != nil {
			l.Settle()
		}
	}

	d := l.driver(t)
	for range time.Hour / interval {
		reject(d, wrong)
		clock.Advance(interval)
	}
	if r := d.Read(t.Context(), l.Machine); r.Failed() || l.API.Lockouts() > 0 {
		t.Fatalf("corrected password: got %d lockouts and failure %q, want neither", l.API.Lockouts(), r.Failure.Message)
	}

	for range 10 {
		reject(l.driver(t), wrong)
	}
	d = l.driver(t)
	reject(d, l.Machine)
	for locked := clock.Now(); d.Read(t.Context(), l.Machine).Failed(); clock.Advance(interval) {
		if clock.Now().Sub(locked) > 20*time.Minute {
			t.Fatal("the driver did not recover within 20 minutes")
		}
	}
	if n := l.API.Lockouts(); n != 1 {
		t.Errorf("got %d lockouts, want only the one that the other clients caused", n)
	}
}

func (l Lockout) driver(t *testing.T) providers.Driver {
	t.Helper()
	d, err := l.New(l.Settings)
	if err != nil {
		t.Fatal(err)
	}
	if c, ok := d.(io.Closer); ok {
		t.Cleanup(func() { _ = c.Close() })
	}
	return d
}
