package redfish

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/priority"
	"github.com/nodefence/nodefence/providers/internal/redfishdoc"
)

// sessionFunc is the part of a call that needs a session.
type sessionFunc func(context.Context, *conn) error

// withSession runs a reading in the machine's session, when it is the reading's turn.
func (d *driver) withSession(ctx context.Context, m providers.Machine, do sessionFunc) error {
	return d.using(ctx, m, func(ctx context.Context, s *session) error {
		progress, done, err := s.turns.take(ctx)
		if err != nil {
			return err
		}
		defer done()
		d.awaitLogin(ctx, s)
		return d.inSession(ctx, s, m, progress, do)
	})
}

// withSessionNow is like withSession, but waits for no other call, so that a command immediately
// follows the final safety check (S4, S5).
func (d *driver) withSessionNow(ctx context.Context, m providers.Machine, do sessionFunc) error {
	return d.using(ctx, m, func(ctx context.Context, s *session) error { return d.inSession(ctx, s, m, nil, do) })
}

// using validates m, and calls use with a deadline and the machine's session, which may not be open.
func (d *driver) using(ctx context.Context, m providers.Machine, use func(context.Context, *session) error) error {
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	if ctx.Err() != nil {
		return providers.Problemf(fencing.TimedOut, "nothing was sent: %v", ctx.Err())
	}
	base, err := parseAddress(m.Address, d.tls.Insecure)
	if err != nil {
		return providers.Problemf(fencing.Misconfigured, "%v", err)
	}
	if m.Credentials.Username == "" || m.Credentials.Password == "" {
		return providers.Problemf(fencing.Misconfigured, "the credentials are missing the username or the password; check the Secret")
	}
	s := d.enter(sessionKey{base, m.Node, m.Fingerprint, m.Credentials})
	defer d.leave(ctx, s)
	d.takeOver(ctx, s)
	return use(ctx, s)
}

// inSession runs do in s. It logs in if the session is not open or has expired, but at most once,
// because BMCs lock accounts.
func (d *driver) inSession(ctx context.Context, s *session, m providers.Machine, progress func(time.Duration), do sessionFunc) error {
	if ctx.Err() != nil {
		return providers.Refusedf(fencing.TimedOut, "nothing was sent: an earlier request to the same endpoint used up the deadline")
	}
	for first := true; ; first = false {
		c, err := d.checkOut(s, m)
		if err != nil {
			return err
		}
		c.progress, c.reused = progress, c.token != "" || c.responses > 0
		if !c.basic && !c.reused {
			err = d.open(ctx, s, c)
		}
		if needsBasicAuth(err) {
			c.basic, err = true, nil
		}
		if err == nil {
			err = d.authenticated(ctx, c, do)
		}
		if first && c.reused && c.sessionExpired(ctx, err) {
			d.suspectRestart(c.base)
			d.discard(ctx, s, c)
			continue
		}
		err = d.recordFailure(ctx, c, err)
		if d.mustRenew(ctx, s, c, err) {
			d.discard(ctx, s, c)
		} else {
			d.checkIn(s, c, providers.KindOf(err) == fencing.TimedOut)
		}
		return err
	}
}

// newConn returns a conn that has sent nothing yet.
func (d *driver) newConn(base string, m providers.Machine) (*conn, error) {
	cfg, err := d.tls.Config(m)
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "tls: %v", err)
	}
	return &conn{base: base, http: d.manners.HTTP(base, cfg, d.opts.MaxBodyBytes, d.adapter.Now).WithDial(d.dial), now: d.adapter.Now, creds: m.Credentials, basic: d.opts.BasicAuth}, nil
}

// authenticated runs do on an open conn. With basic authentication, each call is a login.
func (d *driver) authenticated(ctx context.Context, c *conn, do sessionFunc) error {
	if c.basic {
		return d.guarded(ctx, c, do)
	}
	return do(ctx, c)
}

// guarded runs logIn, unless another rejection could lock the account.
func (d *driver) guarded(ctx context.Context, c *conn, logIn sessionFunc) error {
	return d.logins.Do(c.base, c.creds, func() error { return logIn(ctx, c) })
}

// recordFailure notes that the BMC may have restarted, and returns err without secrets. The service
// root stays cached after a timeout, so that the next call to a slow BMC gets further.
func (d *driver) recordFailure(ctx context.Context, c *conn, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return c.withoutSecrets(err) // the BMC is not at fault
	}
	d.suspectRestart(c.base)
	switch {
	case providers.KindOf(err) != fencing.TimedOut:
		d.mu.Lock()
		delete(d.roots, c.base)
		d.mu.Unlock()
	case c.responses < 2: // two responses show that keep-alive works
		d.manners.Silent(c.base, c.http)
	}
	return c.withoutSecrets(err)
}

// withoutSecrets returns err as a problem that has neither the password nor the token.
func (c *conn) withoutSecrets(err error) *providers.Problem {
	p := providers.ProblemOf(err)
	// A gap in the fixed advice would reveal a password such as "password".
	for _, fixed := range []string{redfishdoc.ChangePassword, redfishdoc.LicenseRedfish, redfishdoc.EnableRedfish, redfishdoc.ErrHostName.Error(), advice[p.Kind]} {
		if before, after, advised := strings.Cut(p.Text, fixed); advised {
			p.Text = c.redact(before) + fixed + c.redact(after)
			return p
		}
	}
	p.Text = c.redact(p.Text)
	return p
}

// sessionExpired reports whether err means that the BMC has dropped the session or the connection,
// so that the call can be repeated. That is never so if a command may have been executed.
func (c *conn) sessionExpired(ctx context.Context, err error) bool {
	if err == nil || c.commandSent || ctx.Err() != nil {
		return false
	}
	switch providers.KindOf(err) {
	case fencing.Unauthorized:
		return !c.basic // otherwise the password itself was rejected
	case fencing.Failed:
		return c.broken
	}
	return false
}

// renewalPause is the least time between two sessions that end because of an error response. watchRenewalPause
// applies to the power watch, which may meet the same error for days.
const (
	renewalPause      = time.Minute
	watchRenewalPause = 15 * time.Minute
)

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
