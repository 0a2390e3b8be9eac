// Package logins keeps a driver from locking an account with a wrong password. A locked account also rejects the
// corrected password, and every other tool that uses it.
package logins

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

const (
	// forgetAfter is how long rejected credentials are remembered after their longest pause has ended.
	forgetAfter = time.Hour
	// watchPause is the power watch's shortest pause. It would otherwise spend the immediate retry within seconds.
	watchPause = time.Minute
)

// Guard pauses the logins of credentials that an endpoint has rejected. Other credentials, such as a corrected
// password, are not affected.
type Guard struct {
	now    func() time.Time
	pauses []time.Duration
	// provenPauses apply instead to a case, if the endpoint last accepted the same password.
	provenPauses []time.Duration

	mu       sync.Mutex
	rejected map[account]*rejections
	// accepted has the last accepted password, by endpoint and username.
	accepted map[[2]string]string
	// pending counts the logins in progress.
	pending map[account]int
}

type account struct{ endpoint, username, password string }

// rejections describes the consecutive rejected logins of an account.
type rejections struct {
	count int
	// last is the latest rejection, and at is when it arrived.
	last *providers.Problem
	at   time.Time
}

// New returns a Guard that waits for pauses[n] after n+1 consecutive rejections. The last pause repeats.
func New(now func() time.Time, pauses ...time.Duration) *Guard {
	return &Guard{
		now: now, pauses: pauses, provenPauses: pauses,
		rejected: map[account]*rejections{}, accepted: map[[2]string]string{}, pending: map[account]int{},
	}
}

// ForBMCs returns a Guard that stays below 3 failures in 10 minutes, the limit of an iDRAC8. The first retry is immediate,
// because some BMCs occasionally reject a correct password. With a password that has worked, a case gets two more early retries,
// so that such a BMC does not delay a failover by 11 minutes. That stays below 3 failures in a minute, and 5 in 10 minutes.
func ForBMCs(now func() time.Time) *Guard {
	g := New(now, 0, 11*time.Minute)
	g.provenPauses = []time.Duration{0, time.Minute, 90 * time.Second, 11 * time.Minute}
	return g
}

// Do calls logIn, unless the credentials are paused for the priority of ctx. logIn must send them at most once if they are wrong,
// and return an Unauthorized problem without secrets in that case. It must return nil only if the endpoint accepted them.
func (g *Guard) Do(ctx context.Context, endpoint string, c providers.Credentials, logIn func() error) error {
	a := account{endpoint, c.Username, c.Password}
	if err := g.admit(a, priority.Of(ctx)); err != nil {
		return err
	}
	defer g.leave(a)
	err := logIn()
	g.record(a, err)
	return err
}

// admit returns an error during a pause. After a rejection, it admits one login at a time, because the endpoint may merely be
// slow to reject the one in progress.
func (g *Guard) admit(a account, level priority.Level) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.rejected[a]; r != nil {
		if left := r.at.Add(g.pause(a, r.count, level)).Sub(g.now()); left > 0 || g.pending[a] > 0 {
			left = max(left.Round(time.Second), time.Second)
			p := providers.Refusedf(fencing.Unauthorized, "nothing was sent: these credentials were rejected, and nodefence waits %s more to avoid a lockout: %s", left, r.last.Text)
			p.RetryAfter = left
			return p
		}
	}
	g.pending[a]++
	return nil
}

func (g *Guard) leave(a account) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending[a]--; g.pending[a] == 0 {
		delete(g.pending, a)
	}
}

// record counts a rejection. Any other failure changes nothing, because it does not reset the endpoint's count.
func (g *Guard) record(a account, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case err == nil:
		delete(g.rejected, a)
		g.accepted[[2]string{a.endpoint, a.username}] = a.password
	case providers.KindOf(err) == fencing.Unauthorized:
		now := g.now()
		maps.DeleteFunc(g.rejected, func(_ account, r *rejections) bool { return now.Sub(r.at) > slices.Max(g.pauses)+forgetAfter })
		r := g.rejected[a]
		if r == nil {
			r = &rejections{}
			g.rejected[a] = r
		}
		r.count++
		r.last, r.at = providers.ProblemOf(err), now
	}
}

func (g *Guard) pause(a account, count int, level priority.Level) time.Duration {
	pauses := g.pauses
	password, accepted := g.accepted[[2]string{a.endpoint, a.username}]
	if proven := accepted && password == a.password; proven && level == priority.Case {
		pauses = g.provenPauses
	}
	pause := pauses[min(count, len(pauses))-1]
	if level == priority.Watch {
		return max(pause, watchPause)
	}
	return pause
}
