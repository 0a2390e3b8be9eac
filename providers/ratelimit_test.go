package providers_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

func TestBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := providers.Budget{PerSecond: 2, Burst: 3}
		began := time.Now()
		for n := range 5 {
			if err := b.Take(t.Context(), "a"); err != nil {
				t.Fatalf("call %d: %v", n, err)
			}
		}
		if took := time.Since(began); took != time.Second {
			t.Errorf("3 calls at once and 2 a second took %s", took)
		}
		if err := b.Take(t.Context(), "b"); err != nil || time.Since(began) != time.Second {
			t.Errorf("another account waited: %v", err)
		}
		b.Rest("a", 10*time.Second)
		b.Rest("a", time.Second) // does not shorten it
		if p := providers.ProblemOf(b.Take(t.Context(), "a")); p.Kind != fencing.Busy || p.RetryAfter != 10*time.Second {
			t.Errorf("throttled: %v, again after %s", p, p.RetryAfter)
		}
		time.Sleep(10 * time.Second)
		if err := b.Take(t.Context(), "a"); err != nil {
			t.Errorf("after the rest: %v", err)
		}
	})
}

// TestBudgetSpent: who would have to wait long is told so at once, and who has gone takes
// nobody's place.
func TestBudgetSpent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := providers.Budget{PerSecond: 0.5, Burst: 1}
		if err := b.Take(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if p := providers.ProblemOf(b.Take(t.Context(), "a")); p.Kind != fencing.Busy || p.RetryAfter != 2*time.Second {
				t.Errorf("%v, again after %s", p, p.RetryAfter)
			}
		}
		time.Sleep(1500 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := b.Take(ctx, "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("past the deadline: %v", err)
		}
	})
}
