package kube

import (
	"context"

	"k8s.io/client-go/util/flowcontrol"
)

type urgentKey struct{}

// WithoutRateLimit returns a context that bypasses RateLimiter. Use it for the leader's lease, and for an
// action with its reads and writes. The budget bounds the number of actions (S6).
func WithoutRateLimit(ctx context.Context) context.Context {
	return context.WithValue(ctx, urgentKey{}, true)
}

// WithRateLimit returns a context that is rate limited again.
func WithRateLimit(ctx context.Context) context.Context {
	return context.WithValue(ctx, urgentKey{}, false)
}

// Urgent reports whether ctx bypasses rate limiting.
func Urgent(ctx context.Context) bool { return ctx.Value(urgentKey{}) == true }

// RateLimiter limits calls to the API server but lets urgent ones through, so that they do not
// queue during a storm.
type RateLimiter struct{ flowcontrol.RateLimiter }

// NewRateLimiter returns a token bucket limiter for the calls that are not urgent.
func NewRateLimiter(qps float32, burst int) RateLimiter {
	return RateLimiter{flowcontrol.NewTokenBucketRateLimiter(qps, burst)}
}

// Wait blocks until the call may proceed. It returns an error if ctx would end first.
func (l RateLimiter) Wait(ctx context.Context) error {
	if Urgent(ctx) {
		return nil
	}
	return l.RateLimiter.Wait(ctx)
}
