// Package throttle waits out an API's rate limit within a call's deadline, because a failed reading restarts the proof
// window (S1).
//
// A driver reports a rate limit as a *providers.Problem with Throttled set. RetryAfter must be only what the endpoint
// asked for: a long default pause would leave a gap between readings, which also restarts the proof window.
package throttle

import (
	"context"
	"errors"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

const (
	// The pause after a rejection doubles from minPause to maxPause, unless the endpoint asks for more.
	minPause = 500 * time.Millisecond
	maxPause = 2 * time.Second
	// responseTime is the end of a deadline that is not spent waiting. A call that timed out would suggest that the
	// endpoint has restarted, and cause the long proof window.
	responseTime = time.Second
	// maxCommandWait bounds the waiting in a power command, however long its timeout is. The final safety check (S5)
	// precedes the wait, and does not see a node that recovers or is paused during it.
	maxCommandWait = 15 * time.Second
)

// waitLimit is the context key of a time.Time after which nothing waits for a rate limit.
type waitLimit struct{}

// Do calls send when the account's rate limit allows it. While a rate limit rejects the request, Do pauses the whole
// account and calls send again. If the deadline does not allow that, it returns a throttled Problem. So it does after the first
// rejection of the power watch.
//
// send must be safe to repeat, and must take a reading's AskedAt itself, so that it is that of the last attempt.
// For power commands, use Switch.
func Do(ctx context.Context, b *providers.RateLimiter, account string, send func() error) error {
	wait, cancel := waitContext(ctx)
	defer cancel()
	var rejection *providers.Problem
	for attempt := 0; ; attempt++ {
		if err := take(ctx, wait, b, account); err != nil {
			if rejection != nil && ctx.Err() == nil {
				return rejection // has the endpoint's own message
			}
			return err
		}
		err := send()
		if err == nil {
			return nil
		}
		p := providers.ProblemOf(err)
		if !p.Throttled {
			// Other failures, such as 503, must reach the case, because the endpoint may have restarted (S1).
			if p.Kind == fencing.Busy && p.RetryAfter > 0 {
				b.PauseAccount(account, p.RetryAfter)
			}
			return err
		}
		if p.Code == priority.SkippedCode { // by a Wait inside send, so the endpoint has rejected nothing
			return p
		}
		p.RetryAfter = pause(p, attempt)
		b.PauseAccount(account, p.RetryAfter)
		if priority.Of(ctx) == priority.Watch {
			return p
		}
		rejection = p
	}
}

// Wait waits for the account's rate limit as Do does. It is for a further limit or request inside Do's send.
func Wait(ctx context.Context, b *providers.RateLimiter, account string) error {
	wait, cancel := waitContext(ctx)
	defer cancel()
	return take(ctx, wait, b, account)
}

// Switch is providers.Switch, repeated while a rate limit rejects it and the command was certainly not executed. Each
// attempt proves the identity again, so that no wait separates the proof from the command (S5). Neither Switch nor a
// Do inside look waits beyond maxCommandWait.
func Switch(ctx context.Context, m providers.Machine, look func(context.Context) (providers.Target, error)) error {
	ctx = context.WithValue(ctx, waitLimit{}, time.Now().Add(maxCommandWait))
	wait, cancel := waitContext(ctx)
	defer cancel()
	deadline, _ := wait.Deadline()
	for attempt := 0; ; attempt++ {
		err := providers.Switch(ctx, m, look)
		var p *providers.Problem
		if !errors.As(err, &p) || !p.Throttled || !p.Refused || pause(p, attempt) > time.Until(deadline) {
			return err
		}
		select {
		case <-time.After(pause(p, attempt)):
		case <-ctx.Done():
			return err
		}
	}
}

func pause(p *providers.Problem, attempt int) time.Duration {
	return max(p.RetryAfter, min(minPause<<min(attempt, 8), maxPause))
}

// waitContext returns the part of ctx that may be spent waiting. It always has a deadline.
func waitContext(ctx context.Context) (context.Context, context.CancelFunc) {
	end, ok := ctx.Deadline()
	if ok {
		end = end.Add(-min(responseTime, time.Until(end)/2))
	}
	switch limit, limited := ctx.Value(waitLimit{}).(time.Time); {
	case limited && (!ok || limit.Before(end)):
		end = limit
	case !ok:
		return providers.WithDefaultTimeout(ctx)
	}
	return context.WithDeadline(ctx, end)
}

// take takes a token within wait. Running out of that time is a rate limit, not a timeout of the endpoint.
func take(ctx, wait context.Context, b *providers.RateLimiter, account string) error {
	err := b.Take(wait, account)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		p := providers.Refusedf(fencing.Busy, "nothing was sent: the account's rate limit allows no request before the deadline")
		p.Throttled = true
		return p
	}
	return err
}
