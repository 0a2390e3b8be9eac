package providers

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/nodefence/nodefence/fencing"
)

// Budget keeps the questions to an API below what its accounts may ask. An account that is
// throttled is throttled for everybody who uses it, by whatever tool, so it is better to
// ask less than to be refused.
type Budget struct {
	// PerSecond is how many calls an account has, and Burst how many it may make at once.
	PerSecond float64
	Burst     int

	mu       sync.Mutex
	accounts map[string]*account
}

type account struct {
	calls       *rate.Limiter
	pausedUntil time.Time // until then it is left in peace
}

// mostWait is how long a call waits for its turn. What would take longer is better tried
// again later than asked when its caller's time is nearly over.
const maxWait = time.Second

// spent is what Take gives when the account has no call left for now.
func rateLimited(retryAfter time.Duration) *Problem {
	p := Refusedf(fencing.Busy, "nothing was sent: the account has reached its rate limit, or the API is throttling it")
	p.RetryAfter, p.Throttled = retryAfter, true
	return p
}

// Take waits for a call of the account. When there is none soon, the error is a *Problem of
// kind Busy that says when to try again.
func (b *Budget) Take(ctx context.Context, name string) error {
	a := b.account(name)
	b.mu.Lock()
	rest := time.Until(a.pausedUntil)
	b.mu.Unlock()
	if rest > 0 {
		return rateLimited(rest)
	}
	reservation := a.calls.Reserve()
	delay := reservation.Delay()
	if delay > maxWait {
		reservation.Cancel()
		return rateLimited(delay)
	}
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		reservation.Cancel()
		return ctx.Err()
	}
}

// Rest leaves an account in peace that the API has throttled.
func (b *Budget) Rest(name string, d time.Duration) {
	a := b.account(name)
	b.mu.Lock()
	defer b.mu.Unlock()
	if until := time.Now().Add(d); until.After(a.pausedUntil) {
		a.pausedUntil = until
	}
}

func (b *Budget) account(name string) *account {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.accounts == nil {
		b.accounts = map[string]*account{}
	}
	if b.accounts[name] == nil {
		b.accounts[name] = &account{calls: rate.NewLimiter(rate.Limit(b.PerSecond), b.Burst)}
	}
	return b.accounts[name]
}
