package redfish

import (
	"context"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers"
)

// sessionKey identifies the calls that share a session.
type sessionKey struct {
	base, node, fingerprint string
	creds                   providers.Credentials
}

// session is what the calls for one machine share. Each call has its own conn, so that a timeout ends only a connection.
type session struct {
	key   sessionKey
	turns *turns

	// driver.mu guards the following fields.

	// users counts the calls in progress. expiry ends the session while there are none.
	users  int
	expiry *time.Timer
	// keepUntil is when the session ends if no further call uses it.
	keepUntil time.Time
	// renewedAt is when an error response last caused a logout.
	renewedAt time.Time
	// opened is the conn that logged in, or nil. It is never modified.
	opened *conn
	// pending is the latest login, which may have ended.
	pending *login
	// idle is the connection that the last call left, or nil. If reconnect is set, the next call replaces it.
	idle      *conn
	reconnect bool
	proved    cachedPath
	// reused is set if the last call did not have to log in or, with basic authentication, to connect.
	reused bool
	// timedOut is set if the last call timed out.
	timedOut bool
}

// Close logs out of all sessions. A session that is in use ends with its last call. The driver remains usable, but each
// later call logs in and out.
func (d *driver) Close() error {
	var wg sync.WaitGroup
	d.mu.Lock()
	d.closed = true
	for _, s := range d.sessions {
		s.users++
		wg.Go(func() { d.leave(context.Background(), s) })
	}
	d.mu.Unlock()
	d.logouts.Flush()
	wg.Wait()
	return nil
}

// enter returns the key's session, which stays until the caller calls leave.
func (d *driver) enter(key sessionKey) *session {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.sessions[key]
	if s == nil {
		s = &session{key: key, turns: newTurns()}
		d.sessions[key] = s
	}
	s.users++
	return s
}

// leave ends one use of s. The last user logs out, or schedules the logout.
func (d *driver) leave(ctx context.Context, s *session) {
	d.mu.Lock()
	s.users--
	if s.expiry != nil {
		s.expiry.Stop()
	}
	left := time.Until(s.keepUntil)
	ends := s.users == 0 && (left <= 0 || d.closed)
	if ends {
		delete(d.sessions, s.key)
	} else if s.users == 0 {
		s.expiry = time.AfterFunc(left, func() { d.leave(context.Background(), d.enter(s.key)) })
	}
	d.mu.Unlock()
	switch {
	case !ends:
	case s.idle != nil:
		d.logOut(ctx, s.idle)
	case s.opened != nil:
		d.logOut(ctx, s.opened)
	}
}

// checkOut returns a conn for one call. It has no token if the session is not open.
func (d *driver) checkOut(s *session, m providers.Machine) (*conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s.reconnect {
		s.closeIdle()
	}
	c := s.idle
	s.idle, s.reconnect = nil, false
	if c == nil {
		var err error
		if c, err = d.newConn(s.key.base, m); err != nil {
			return nil, err
		}
	}
	c.call = call{proved: s.proved, provedBefore: s.proved}
	s.authorize(c)
	return c, nil
}

// authorize gives c the session's token, if there is one.
func (s *session) authorize(c *conn) {
	if s.opened != nil {
		c.token, c.session = s.opened.token, s.opened.session
	}
}

// current reports whether c has the session's token, or needs none.
func (s *session) current(c *conn) bool {
	return c.basic || s.opened != nil && s.opened.token == c.token
}

func (s *session) closeIdle() {
	if s.idle != nil {
		s.idle.http.Close()
		s.idle = nil
	}
}

// checkIn takes back the conn of a call, and decides for how long to keep the session.
func (d *driver) checkIn(s *session, c *conn, timedOut bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s.timedOut = timedOut
	if !s.current(c) {
		c.http.Close()
		return
	}
	s.keepUntil, s.reused = time.Now().Add(d.opts.keep()), c.reused
	if d.mustYield(s) {
		s.keepUntil = time.Time{}
	}
	if c.proved != c.provedBefore { // otherwise an overlapping call may know better
		s.proved = c.proved
	}
	if c.broken || s.idle != nil {
		c.http.Close()
		return
	}
	s.idle = c
}

// discard logs out of c's session, unless another call has already done so. The next call logs in again.
func (d *driver) discard(ctx context.Context, s *session, c *conn) {
	d.mu.Lock()
	current := s.current(c)
	if current {
		s.closeIdle()
		s.opened, s.proved = nil, cachedPath{}
	}
	d.mu.Unlock()
	if current {
		d.logOut(ctx, c)
	} else {
		c.http.Close()
	}
}
