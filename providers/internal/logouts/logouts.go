// Package logouts keeps a driver from using up a Redfish BMC's sessions. A BMC has only a few, and keeps each for about
// 30 minutes if its logout is lost in an outage.
package logouts

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// MaxUnclosed is the number of unclosed sessions at which readings and commands stop logging in. It is half of an iDRAC's.
const MaxUnclosed = 4

// maxUnclosedOnCisco is half of the 4 sessions of a Cisco IMC.
const maxUnclosedOnCisco = 2

const (
	// timeout limits one attempt to log out. After resendAfter, another attempt may overlap it.
	timeout     = 20 * time.Second
	resendAfter = 5 * time.Second
	// expiry is when the BMC is assumed to have closed a session by itself.
	expiry = 30 * time.Minute
	// briefWait is how long a call waits for a logout, so that the next login finds a free session.
	briefWait = time.Second
)

// Queue logs out in the background, and repeats a failed logout before the next login. The zero value is ready to use.
type Queue struct {
	mu       sync.Mutex
	unclosed []*session
	// cisco contains the endpoints that are known to be Cisco's.
	cisco sync.Map
}

// SetManufacturer records the manufacturer of the endpoint's system, which determines how many sessions the endpoint has.
func (q *Queue) SetManufacturer(endpoint, manufacturer string) {
	if strings.HasPrefix(manufacturer, "Cisco") {
		q.cisco.Store(endpoint, true)
	}
}

type session struct {
	endpoint string
	logOut   func(context.Context) int
	endedAt  time.Time
	// attempt ends with the latest attempt, which began at triedAt.
	attempt context.Context
	triedAt time.Time
	// status is the latest response, or 0.
	status int
}

// End closes a session, even if ctx has ended. logOut returns the response's HTTP status, or 0 if there was no response.
func (q *Queue) End(ctx context.Context, endpoint string, logOut func(context.Context) int) {
	s := &session{endpoint: endpoint, logOut: logOut, endedAt: time.Now()}
	q.mu.Lock()
	q.unclosed = append(q.unclosed, s)
	done := q.try(ctx, s)
	q.mu.Unlock()
	waitBriefly(ctx, done)
}

// Abandon counts a session whose path is unknown as unclosed, until it expires.
func (q *Queue) Abandon(endpoint string) {
	q.End(context.Background(), endpoint, func(context.Context) int { return 0 })
}

// OpenedDespiteError reports whether a failed login has opened a session. OpenBMC does that while its user service is down
// (openbmc/bmcweb 7debb89, redfish_sessions.hpp, processAfterSessionCreation).
func OpenedDespiteError(login providers.Response) bool {
	failed := login.Status >= http.StatusBadRequest && login.Status != http.StatusUnauthorized
	return failed && login.Header.Get("X-Auth-Token") != ""
}

// Admit prepares a login. It repeats the endpoint's failed logouts, and returns an error if limit sessions remain unclosed.
func (q *Queue) Admit(ctx context.Context, endpoint string, limit int) error {
	if _, ok := q.cisco.Load(endpoint); ok {
		limit = min(limit, maxUnclosedOnCisco)
	}
	full := q.count(endpoint) >= limit
	attempts := q.retry(ctx, func(s *session) bool {
		// An internal error would probably recur, so that logout is repeated only if it blocks the login.
		return s.endpoint == endpoint && (full || s.due() && s.status != http.StatusInternalServerError)
	})
	if !full {
		waitBriefly(ctx, attempts...)
		return nil
	}
	for _, done := range attempts {
		select {
		case <-done:
		case <-ctx.Done():
			return ctx.Err()
		}
		if q.count(endpoint) < limit {
			break
		}
	}
	if n := q.count(endpoint); n >= limit {
		return providers.Refusedf(fencing.Busy, "login skipped: nodefence could not close %d of its sessions, and more could exhaust the BMC's; if logouts keep failing, set basicAuth", n)
	}
	return nil
}

// Flush repeats all failed logouts, and waits briefly for them.
func (q *Queue) Flush() {
	ctx := context.Background()
	waitBriefly(ctx, q.retry(ctx, func(*session) bool { return true })...)
}

// count returns the number of unclosed sessions at the endpoint.
func (q *Queue) count(endpoint string) (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.unclosed = slices.DeleteFunc(q.unclosed, func(s *session) bool { return time.Since(s.endedAt) > expiry })
	for _, s := range q.unclosed {
		if s.endpoint == endpoint {
			n++
		}
	}
	return n
}

// retry returns an attempt in progress for each selected session.
func (q *Queue) retry(ctx context.Context, selected func(*session) bool) (attempts []<-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range q.unclosed {
		if selected(s) {
			attempts = append(attempts, q.try(ctx, s))
		}
	}
	return attempts
}

func (s *session) due() bool {
	return s.attempt == nil || s.attempt.Err() != nil || time.Since(s.triedAt) >= resendAfter
}

// try starts an attempt if one is due, and returns a channel that closes when the latest attempt ends. q.mu must be held.
func (q *Queue) try(ctx context.Context, s *session) <-chan struct{} {
	if !s.due() {
		return s.attempt.Done()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	s.attempt, s.triedAt = ctx, time.Now()
	go func() {
		defer cancel()
		status := s.logOut(ctx)
		q.mu.Lock()
		defer q.mu.Unlock()
		s.status = status
		if status != 0 && status != http.StatusTooManyRequests && status < http.StatusInternalServerError {
			q.unclosed = slices.DeleteFunc(q.unclosed, func(other *session) bool { return other == s })
		}
	}()
	return ctx.Done()
}

// waitBriefly waits for the attempts, but leaves the call at least half of its remaining time.
func waitBriefly(ctx context.Context, attempts ...<-chan struct{}) {
	wait := briefWait
	if end, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for _, done := range attempts {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}
