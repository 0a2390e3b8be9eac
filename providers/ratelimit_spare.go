package providers

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

// Only a case's requests queue for a RateLimiter. The periodic check and the power watch take tokens that are already in the bucket,
// so they are never ahead of a case.

// reserved is the share of the bucket that a new reading leaves to more urgent ones. Its later requests may use that share,
// because abandoning the reading would waste the earlier ones.
var reserved = [priority.Case]float64{priority.Watch: 0.75, priority.Check: 0.5}

// minPoll and maxPoll bound the time between two attempts to take a spare token. maxPoll is thus how late a waiting reading
// notices that a case needs it.
const minPoll, maxPoll = 10 * time.Millisecond, 250 * time.Millisecond

// takeSpare waits until limit for a token that no more urgent request needs. It returns neither a token nor an error if the
// call is a case's, or becomes one.
func (l *RateLimiter) takeSpare(ctx context.Context, call *priority.Call, name string, limit time.Time) (taken bool, err error) {
	level := call.Level()
	if level == priority.Case || l.PerSecond == 0 {
		return false, nil
	}
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(limit) {
		limit = deadline
	}
	share := 0.0
	_, admitted := call.Admitted.Load(l)
	if !admitted {
		share = reserved[level]
		limit = limit.Add(-time.Until(limit) / 2) // A reading that began later could time out, which suggests a restart (S1).
	}
	backlog, leave := l.joinSpare(name, level)
	defer leave()
	hopeless := !admitted && backlog > time.Until(limit)
	for call.Level() != priority.Case {
		delay, paused := l.trySpare(name, share)
		tooLate := max(delay, minPoll) >= time.Until(limit)
		switch {
		case delay == 0:
			call.Admitted.Store(l, true)
			return true, nil
		case tooLate && paused:
			return false, rateLimited(delay)
		case tooLate, hopeless:
			call.Skipped()
			p := Refusedf(fencing.Busy, "nothing was sent: the account's rate limit has no spare capacity")
			p.Code, p.Throttled = priority.SkippedCode, true
			return false, p
		}
		select {
		case <-time.After(min(max(delay, minPoll), maxPoll)):
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
	return false, nil
}

// joinSpare counts a waiting request, and returns how long the account needs for the others of its level.
func (l *RateLimiter) joinSpare(name string, level priority.Level) (backlog time.Duration, leave func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting := &l.account(name).waiting[level]
	return l.refillTime(float64(waiting.Add(1) - 1)), func() { waiting.Add(-1) }
}

// trySpare takes a token and returns zero if that leaves the given share of the others. Otherwise it returns the shortest
// possible wait, and whether a pause causes it.
func (l *RateLimiter) trySpare(name string, share float64) (delay time.Duration, paused bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.account(name)
	if pause := time.Until(a.pausedUntil); pause > 0 {
		return pause, true
	}
	delay = max(0, l.refillTime(1+share*float64(l.Burst-1)-a.calls.Tokens()))
	if delay == 0 {
		a.calls.Reserve()
	}
	return delay, false
}

func (l *RateLimiter) refillTime(tokens float64) time.Duration {
	return time.Duration(tokens / l.PerSecond * float64(time.Second))
}
