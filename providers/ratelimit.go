package providers

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

// RateLimiter keeps requests below an API's rate limit per account. Throttling affects every client of the account, so it is
// better to send less than to be rejected.
type RateLimiter struct {
	// PerSecond is an account's sustained request rate, and Burst its bucket size. If PerSecond is zero, only PauseAccount
	// delays requests.
	PerSecond float64
	Burst     int

	mu       sync.Mutex
	accounts map[string]*account
}

type account struct {
	calls       *rate.Limiter
	pausedUntil time.Time
	// waiting counts the requests in takeSpare, by level.
	waiting [priority.Case]atomic.Int32
}

// minWaitLimit is how long Take waits if the context has no later deadline.
const minWaitLimit = time.Second

// Take waits until the account may send a request. If that would outlast both the context's deadline and 1 second, it
// immediately returns a *Problem of kind Busy with RetryAfter set. The controller's readings of healthy machines get only
// spare capacity, and give up sooner.
func (l *RateLimiter) Take(ctx context.Context, name string) error {
	patience := minWaitLimit
	if deadline, ok := ctx.Deadline(); ok {
		patience = max(patience, time.Until(deadline))
	}
	limit := time.Now().Add(patience)
	call := priority.CallOf(ctx)
	taken, err := l.takeSpare(ctx, call, name, limit)
	if taken || err != nil {
		return err
	}
	for {
		if pause := l.pause(name); pause > 0 {
			call.Paused(pause)
		}
		token, delay := l.reserve(name, limit)
		err := awaitToken(ctx, delay, limit)
		switch {
		case err != nil:
			if token != nil {
				token.Cancel()
			}
			return err
		case token != nil && l.pause(name) <= 0: // a pause may have begun during the wait
			return nil
		}
	}
}

// awaitToken sleeps for delay, unless that would end after limit.
func awaitToken(ctx context.Context, delay time.Duration, limit time.Time) error {
	switch {
	case delay <= 0:
		return nil
	case delay > time.Until(limit):
		return rateLimited(delay)
	}
	if notify, ok := ctx.Value(onDelay{}).(func()); ok {
		notify()
	}
	select {
	case <-time.After(delay):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func rateLimited(retryAfter time.Duration) *Problem {
	p := Refusedf(fencing.Busy, "nothing was sent: the account has reached its rate limit, or the API is throttling it")
	p.RetryAfter, p.Throttled = retryAfter, true
	return p
}

// reserve returns a token and the time until it is valid. During a pause it returns no token and the rest of the
// pause, so that the waiting requests are paced when it ends. Nor does it return a token that would become valid after limit.
func (l *RateLimiter) reserve(name string, limit time.Time) (*rate.Reservation, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.account(name)
	if pause := time.Until(a.pausedUntil); pause > 0 {
		return nil, pause
	}
	token := a.calls.Reserve()
	delay := token.Delay()
	if delay > 0 && delay > time.Until(limit) {
		token.Cancel() // This needs the lock, because the limiter refunds only its latest reservation.
		return nil, delay
	}
	return token, delay
}

// pause returns the time until the end of the account's last pause.
func (l *RateLimiter) pause(name string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.account(name).pausedUntil)
}

// PauseAccount pauses the requests of a throttled account for d. It never shortens a pause.
func (l *RateLimiter) PauseAccount(name string, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.account(name)
	if until := time.Now().Add(d); until.After(a.pausedUntil) {
		a.pausedUntil = until
	}
}

// account returns the named account, and creates it if necessary. l.mu must be held.
func (l *RateLimiter) account(name string) *account {
	if a := l.accounts[name]; a != nil {
		return a
	}
	if l.accounts == nil {
		l.accounts = map[string]*account{}
	}
	// Names come and go with machines and tokens. An account with a full bucket and no pause is the same as a new one.
	maps.DeleteFunc(l.accounts, func(_ string, a *account) bool {
		return time.Now().After(a.pausedUntil) && (l.PerSecond == 0 || a.calls.Tokens() >= float64(l.Burst))
	})
	limit := rate.Limit(l.PerSecond)
	if l.PerSecond == 0 {
		limit = rate.Inf
	}
	l.accounts[name] = &account{calls: rate.NewLimiter(limit, l.Burst)}
	return l.accounts[name]
}
