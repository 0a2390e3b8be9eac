package providertest

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// faults lists each fault with the failure kinds that may report it.
var faults = []struct {
	name  Capability
	kinds []fencing.FailureKind
}{
	{Hangs, []fencing.FailureKind{fencing.TimedOut}},
	{HangsLater, []fencing.FailureKind{fencing.TimedOut}},
	{Closed, []fencing.FailureKind{fencing.Unreachable}},
	{Garbage, []fencing.FailureKind{fencing.Malformed, fencing.TimedOut, fencing.Failed, fencing.Unreachable}},
	{Truncated, []fencing.FailureKind{fencing.Malformed, fencing.TimedOut, fencing.Failed, fencing.Unreachable}},
	{NoState, []fencing.FailureKind{fencing.Malformed, fencing.Failed}},
	{Busy, []fencing.FailureKind{fencing.Busy, fencing.Failed}},
}

// timeoutFor returns the timeout of a call that must fail with one of the kinds. It is short only if
// TimedOut is among them, so that a slow host cannot change the test's result.
func (h Harness) timeoutFor(kinds []fencing.FailureKind) time.Duration {
	if slices.Contains(kinds, fencing.TimedOut) {
		return h.Impatient
	}
	return h.Timeout
}

// testFaults checks that a failed reading is Unknown, has a cause and returns by the deadline (S2).
// The driver must recover when the fault ends.
func testFaults(t *testing.T, h Harness) {
	for _, f := range faults {
		for _, truth := range []fencing.PowerState{fencing.On, fencing.Off} {
			h.run(t, string(f.name)+" "+truth.String(), []Capability{f.name}, func(t *testing.T) {
				s := start(t, h)
				s.end.Set(truth)
				s.end.Play(f.name)
				s.timeout = h.timeoutFor(f.kinds)
				s.allowOpenSessions = true
				r := s.read(t)
				if r.Power != fencing.Unknown || !slices.Contains(f.kinds, r.Failure.Kind) {
					t.Errorf("got %v, failure %v (%s); want Unknown with one of %v", r.Power, r.Failure.Kind, r.Failure.Message, f.kinds)
				}
				if r.Failure.Throttled {
					t.Errorf("reported as a rate limit, although the endpoint may have restarted (S1): %s", r.Failure.Message)
				}
				if f.name == Closed {
					if strings.Contains(r.Failure.Message, "connection refused") && !r.Failure.PortClosed {
						t.Errorf("PortClosed is not set, so a restart would be excused as a link loss (S2): %s", r.Failure.Message)
					}
					return // the harness may be unable to reopen the port
				}
				s.end.Play(Healthy)
				// Sessions whose responses were unreadable are not the driver's leak.
				s.sessionsBefore = s.sessions()
				s.timeout = s.h.Timeout
				s.allowOpenSessions = false
				if r := s.read(t); r.Failed() || r.Power != truth {
					t.Errorf("after the fault: got %v, failure %v (%s); want %v", r.Power, r.Failure.Kind, r.Failure.Message, truth)
				}
			})
		}
	}
}

// testSlow checks that a slow endpoint is read within the deadline, and is TimedOut beyond it.
func testSlow(t *testing.T, h Harness) {
	s := start(t, h)
	s.end.Delay(30 * time.Millisecond)
	if r := s.read(t); r.Failed() || r.Power != fencing.On {
		t.Errorf("slow, within the deadline: got %v, failure %v (%s); want On", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	s.end.Delay(max(2*time.Second, 2*s.h.Impatient))
	s.timeout = s.h.Impatient
	s.allowOpenSessions = true
	if r := s.read(t); r.Power != fencing.Unknown || r.Failure.Kind != fencing.TimedOut {
		t.Errorf("slow, over the deadline: got %v, failure %v (%s); want Unknown, failure TimedOut", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	s.end.Delay(0)
}

// testStaleResponses starts the machine while a response is in flight. An Off reading must not be dated
// after the start.
func testStaleResponses(t *testing.T, h Harness) {
	s := start(t, h)
	s.end.Set(fencing.Off)
	s.end.Delay(60 * time.Millisecond)
	stop := make(chan struct{})
	var on time.Time
	var wg sync.WaitGroup
	wg.Go(func() {
		select {
		case <-stop:
		case <-time.After(100 * time.Millisecond):
		}
		on = time.Now()
		s.end.Set(fencing.On)
	})
	r := s.read(t)
	close(stop)
	wg.Wait()
	if r.SaysOff() && r.AskedAt.After(on) {
		t.Errorf("got Off with AskedAt %v, although the machine has been on since %v", r.AskedAt, on)
	}
	s.end.Delay(0)
}

// testCancelled checks that a cancelled call returns promptly.
func testCancelled(t *testing.T, h Harness) {
	s := start(t, h)
	s.allowOpenSessions = true
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	began := time.Now()
	r := s.readCtx(ctx, t)
	if r.Power != fencing.Unknown || !r.Failed() {
		t.Errorf("with a cancelled context: got %v, failure %v; want Unknown with a failure", r.Power, r.Failure.Kind)
	}
	if err := s.powerOffCtx(ctx, t); err == nil {
		t.Error("PowerOff succeeded with a cancelled context")
	}
	if took := time.Since(began); took > s.h.Slack {
		t.Errorf("calls with a cancelled context took %v, want at most %v", took, s.h.Slack)
	}
	if got := s.end.Get(); got != fencing.On {
		t.Errorf("after a cancelled power-off, the machine is %v, want On", got)
	}
	if reason := h.Lacks[Hangs]; reason != "" {
		t.Logf("not applicable: cancelled while waiting: %s", reason)
		return
	}
	s.end.Play(Hangs)
	ctx, cancel = context.WithCancel(t.Context())
	defer cancel()
	time.AfterFunc(50*time.Millisecond, cancel)
	began = time.Now()
	if r := s.readCtx(ctx, t); r.Power != fencing.Unknown {
		t.Errorf("cancelled while waiting: got %v, want Unknown", r.Power)
	}
	if took := time.Since(began); took > 50*time.Millisecond+s.h.Slack {
		t.Errorf("Read returned after %v, although it was cancelled after 50ms", took)
	}
	s.end.Play(Healthy)
}

// testConcurrent checks that concurrent readings of one driver do not mix up machines. Endpoints
// have few sessions, so each gets only three callers.
func testConcurrent(t *testing.T, h Harness) {
	var all []*subject
	for i := range 4 {
		s := start(t, h)
		if i%2 == 1 {
			s.end.Set(fencing.Off)
		}
		all = append(all, s)
	}
	var wg sync.WaitGroup
	for i, s := range all {
		want := [...]fencing.PowerState{fencing.On, fencing.Off}[i%2]
		for range 3 {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 2*s.h.Timeout)
				defer cancel()
				r := s.checkedRead(ctx, t, all[0].end.Driver)
				if r.Failed() || r.Power != want {
					t.Errorf("got %v, failure %v (%s); want %v", r.Power, r.Failure.Kind, r.Failure.Message, want)
				}
				if !r.Failed() && h.Lacks[Identity] == "" {
					if match, why := s.m.Expected.Match(r.Identity); match != fencing.IdentityProved {
						t.Errorf("got %v (%s), want a proved identity", match, why)
					}
				}
			})
		}
	}
	wg.Wait()
	for _, s := range all {
		s.noSessions(t)
	}
}
