package logins_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/internal/logins"
)

var (
	old      = providers.Credentials{Username: "fencer", Password: "old"}
	rejected = providers.Problemf(fencing.Unauthorized, "HTTP 401")
)

// try reports whether the guard admits a login that ends with result.
func try(g *logins.Guard, endpoint string, c providers.Credentials, result error) (sent bool) {
	_ = g.Do(endpoint, c, func() error {
		sent = true
		return result
	})
	return sent
}

func TestSchedule(t *testing.T) {
	for worked, want := range map[bool][]int{true: {0, 1, 61, 151, 811, 1471}, false: {0, 1, 661, 1321}} {
		var clock drivertest.Clock
		g := logins.ForBMCs(clock.Now)
		if worked {
			try(g, "a", old, nil)
		}
		var sent []int
		for second := range 1500 {
			if try(g, "a", old, rejected) {
				sent = append(sent, second)
			}
			clock.Advance(time.Second)
		}
		if !slices.Equal(sent, want) {
			t.Errorf("worked before: %t; logins at %v seconds, want %v", worked, sent, want)
		}
	}
}

func TestOnlyRejectedCredentialsArePaused(t *testing.T) {
	g := logins.New(new(drivertest.Clock).Now, time.Minute)
	try(g, "a", old, rejected)
	p := providers.ProblemOf(g.Do("a", old, func() error { return errors.New("sent") }))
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
	_ = g.Do("a", old, func() error {
		if try(g, "a", old, rejected) {
			t.Error("a second login was admitted during the first")
		}
		return providers.Problemf(fencing.TimedOut, "slow")
	})
	if !try(g, "a", old, nil) {
		t.Error("a login that timed out paused the account")
	}
}
