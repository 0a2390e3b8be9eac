package logins_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/internal/logins"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

var (
	old      = providers.Credentials{Username: "fencer", Password: "old"}
	rejected = providers.Problemf(fencing.Unauthorized, "HTTP 401")
)

// try reports whether the guard admits a login that ends with result.
func try(g *logins.Guard, endpoint string, c providers.Credentials, result error) (sent bool) {
	_ = g.Do(context.Background(), endpoint, c, func() error {
		sent = true
		return result
	})
	return sent
}

func TestSchedule(t *testing.T) {
	always := func(l priority.Level) func(int) priority.Level { return func(int) priority.Level { return l } }
	caseOpensLate := func(second int) priority.Level {
		if second < 300 {
			return priority.Watch
		}
		return priority.Case
	}
	for name, c := range map[string]struct {
		worked bool
		level  func(second int) priority.Level
		want   []int
	}{
		"a case":                     {true, always(priority.Case), []int{0, 1, 61, 151, 811, 1471}},
		"a case with a new password": {false, always(priority.Case), []int{0, 1, 661, 1321}},
		"the periodic check":         {true, always(priority.Check), []int{0, 1, 661, 1321}},
		"the power watch":            {true, always(priority.Watch), []int{0, 60, 720, 1380}},
		"the watch, then a case":     {true, caseOpensLate, []int{0, 60, 300, 390, 1050}},
	} {
		var clock drivertest.Clock
		g := logins.ForBMCs(clock.Now)
		if c.worked {
			try(g, "a", old, nil)
		}
		var sent []int
		for second := range 1500 {
			_ = g.Do(priority.With(t.Context(), c.level(second)), "a", old, func() error {
				sent = append(sent, second)
				return rejected
			})
			clock.Advance(time.Second)
		}
		if !slices.Equal(sent, c.want) {
			t.Errorf("%s: got logins at %v seconds, want %v", name, sent, c.want)
		}
	}
}

// A login that overlaps the first rejected one is its immediate retry.
func TestOverlappingLoginIsTheOnlyImmediateRetry(t *testing.T) {
	g := logins.ForBMCs(new(drivertest.Clock).Now)
	_ = g.Do(t.Context(), "a", old, func() error {
		if !try(g, "a", old, rejected) || try(g, "a", old, rejected) {
			t.Error("want exactly one more login during the first")
		}
		return rejected
	})
}

func TestOnlyRejectedCredentialsArePaused(t *testing.T) {
	g := logins.New(new(drivertest.Clock).Now, time.Minute)
	try(g, "a", old, rejected)
	p := providers.ProblemOf(g.Do(t.Context(), "a", old, func() error { return errors.New("sent") }))
	if p.Kind != fencing.Unauthorized || !p.Refused || p.RetryAfter != time.Minute || !strings.Contains(p.Text, "HTTP 401") {
		t.Errorf("during the pause: got %+v, want the cached rejection with a RetryAfter of 1 minute", *p)
	}
	if !try(g, "b", old, nil) || !try(g, "a", providers.Credentials{Username: "fencer", Password: "new"}, nil) {
		t.Error("another endpoint or password is paused")
	}
}

// TestOnlySuccessResetsTheCount covers a BMC that returns a different failure between two rejections.
func TestOnlySuccessResetsTheCount(t *testing.T) {
	for between, paused := range map[error]bool{nil: false, providers.Problemf(fencing.TimedOut, "slow"): true, providers.Problemf(fencing.Busy, "busy"): true} {
		g := logins.ForBMCs(new(drivertest.Clock).Now)
		for _, result := range []error{rejected, between, between, rejected} {
			if !try(g, "a", old, result) {
				t.Errorf("%v: paused before the second rejection", between)
			}
		}
		if try(g, "a", old, nil) == paused {
			t.Errorf("%v: got paused=%t, want %t", between, !paused, paused)
		}
	}
}

// TestOneLoginAfterAPause covers machines that share an account, and are read concurrently.
func TestOneLoginAfterAPause(t *testing.T) {
	var clock drivertest.Clock
	g := logins.New(clock.Now, time.Minute)
	try(g, "a", old, rejected)
	clock.Advance(time.Minute)
	_ = g.Do(t.Context(), "a", old, func() error {
		if try(g, "a", old, rejected) {
			t.Error("a second login was admitted during the first")
		}
		return providers.Problemf(fencing.TimedOut, "slow")
	})
	if !try(g, "a", old, nil) {
		t.Error("a login that timed out paused the account")
	}
}
