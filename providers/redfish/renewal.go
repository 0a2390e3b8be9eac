package redfish

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
)

// renewalPause is the least time between two sessions that end because of an error response. watchRenewalPause
// applies to the power watch, which may meet the same error for days.
const (
	renewalPause      = time.Minute
	watchRenewalPause = 15 * time.Minute
)

// repeatable reports whether the call may be repeated. That is never so if a command may have been executed.
func (c *conn) repeatable(ctx context.Context) bool { return !c.commandSent && ctx.Err() == nil }

// sessionExpired reports whether err may mean that the BMC has dropped the session or the connection.
func (c *conn) sessionExpired(err error) bool {
	switch providers.KindOf(err) {
	case fencing.Unauthorized:
		return !c.basic // otherwise the password itself was rejected
	case fencing.Failed:
		return c.broken
	}
	return false
}

// neighboursNeedSession reports whether the session must outlast n's err, because it seems to work for a neighbour. Ending it would
// make the neighbours wait for a login, which may fail.
func (d *driver) neighboursNeedSession(n *nodeState, c *conn, err error) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch kind := providers.KindOf(err); {
	case kind == fencing.Unauthorized && n.failure != fencing.Unauthorized:
		return false // n may be the first to notice that the session is lost
	case kind == fencing.Forbidden && c.commandSent:
		return false // the neighbours' readings do not show that the session has the account's current role
	}
	for _, other := range n.session.nodes {
		if other != n && other.failure == fencing.NoFailure && other.usedWithin(renewalPause) {
			return true
		}
	}
	return false
}

// mustRenew reports whether to end the session after a call that returned err. Most error responses have nothing to do with
// the session. But a BMC may report a stale session as any error, or apply a new role only at login, so the driver
// occasionally tries a new one.
func (d *driver) mustRenew(ctx context.Context, s *session, c *conn, err error) bool {
	switch providers.KindOf(err) {
	case fencing.NoFailure, fencing.Busy, fencing.Ambiguous, fencing.WrongMachine, fencing.TimedOut, fencing.Unreachable, fencing.Untrusted:
		return false // a new session would not help
	case fencing.Unauthorized:
		return true
	}
	pause := renewalPause
	if priority.Of(ctx) == priority.Watch {
		pause = watchRenewalPause
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !s.current(c) || time.Since(s.renewedAt) < pause {
		return false
	}
	s.renewedAt = time.Now()
	s.keepUntil = s.renewedAt.Add(d.opts.keep()) // so that the next call finds renewedAt
	return true
}
