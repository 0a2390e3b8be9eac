package providers_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

func TestRateLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := providers.RateLimiter{PerSecond: 2, Burst: 3}
		began := time.Now()
		for n := range 5 {
			if err := b.Take(t.Context(), "a"); err != nil {
				t.Fatalf("call %d: %v", n, err)
			}
		}
		if took := time.Since(began); took != time.Second {
			t.Errorf("5 calls with a burst of 3 and 2 per second took %s, want 1s", took)
		}
		if err := b.Take(t.Context(), "b"); err != nil || time.Since(began) != time.Second {
			t.Errorf("another account was delayed or rejected: %v", err)
		}
		b.PauseAccount("a", 10*time.Second)
		b.PauseAccount("a", time.Second) // does not shorten the pause
		if p := providers.ProblemOf(b.Take(t.Context(), "a")); p.Kind != fencing.Busy || p.RetryAfter != 10*time.Second {
			t.Errorf("during the pause: got %v, RetryAfter %s; want Busy, 10s", p, p.RetryAfter)
		}
		time.Sleep(10 * time.Second)
		if err := b.Take(t.Context(), "a"); err != nil {
			t.Errorf("after the pause: %v", err)
		}
	})
}

// TestRateLimiterExhausted checks that a call fails immediately if it would have to wait long, and that it then consumes no
// token.
func TestRateLimiterExhausted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := providers.RateLimiter{PerSecond: 0.5, Burst: 1}
		if err := b.Take(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if p := providers.ProblemOf(b.Take(t.Context(), "a")); p.Kind != fencing.Busy || p.RetryAfter != 2*time.Second {
				t.Errorf("got %v, RetryAfter %s; want Busy, 2s", p, p.RetryAfter)
			}
		}
		time.Sleep(1500 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := b.Take(ctx, "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("past the deadline: got %v, want DeadlineExceeded", err)
		}
	})
}

// In a large outage, many readings are rejected at the same time. If each cost a token, none would be sent again.
func TestRejectedRequestsUseNoTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &providers.RateLimiter{PerSecond: 0.125, Burst: 1}
		for round := range 10 {
			var callers sync.WaitGroup
			var admitted atomic.Int32
			for range 50 {
				callers.Go(func() {
					for range 200 {
						if b.Take(t.Context(), "a") == nil {
							admitted.Add(1)
						}
					}
				})
			}
			callers.Wait()
			if got := admitted.Load(); got != 1 {
				t.Fatalf("round %d: got %d requests, want 1", round, got)
			}
			time.Sleep(8 * time.Second)
		}
	})
}

// lateContext makes a waiting caller wake up 2 seconds later, as on a busy host.
type lateContext struct{ context.Context }

func (lateContext) Done() <-chan struct{} {
	time.Sleep(2 * time.Second)
	return nil
}

func TestRateLimiterAdmitsACallerThatWakesUpLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &providers.RateLimiter{}
		b.PauseAccount("a", time.Second)
		if err := b.Take(lateContext{t.Context()}, "a"); err != nil {
			t.Errorf("got %v after the pause, want no error", err)
		}
	})
}
