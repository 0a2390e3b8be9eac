package kube

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// TestUrgentCallsPass checks that urgent calls bypass the rate limit, which still applies to other calls.
func TestUrgentCallsPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewRateLimiter(0.001, 1)
		if err := l.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := l.Wait(WithRateLimit(WithoutRateLimit(ctx))); err == nil || errors.Is(err, context.Canceled) {
			t.Errorf("a call beyond the limit: got %v, want a rate limit error", err)
		}
		for range 100 {
			if err := l.Wait(WithoutRateLimit(ctx)); err != nil {
				t.Fatalf("an urgent call failed: %v", err)
			}
		}
	})
}
