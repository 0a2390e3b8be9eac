package providers

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/nodefence/nodefence/fencing"
)

// Budget keeps requests below an API's rate limit per account. Throttling affects every client of
// the account, so it is better to send less than to be rejected.
type Budget struct {
	// PerSecond is an account's sustained request rate, and Burst its bucket size.
	PerSecond float64
	Burst     int

	mu       sync.Mutex
	accounts map[string]*account
}

type account struct {
	calls       *rate.Limiter
	pausedUntil time.Time
}

// maxWait bounds the wait in Take. A request that would wait longer is better retried later than
// sent close to its deadline.
const maxWait = time.Second

// rateLimited returns the error for a request that the budget does not allow yet.
func rateLimited(retryAfter time.Duration) *Problem {
	p := Refusedf(fencing.Busy, "nothing was sent: the account has reached its rate limit, or the API is throttling it")
	p.RetryAfter, p.Throttled = retryAfter, true
	return p
}

// Take waits until the account may send a request. If that would take too long, it returns a
// *Problem of kind Busy with RetryAfter set.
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

// Rest pauses the requests of a throttled account for d. It never shortens a pause.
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
