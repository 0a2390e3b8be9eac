package redfish

import (
	"context"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// logOutReserve is the most time that a call reserves for its logout, and at most a fifth of it.
const logOutReserve = time.Second

// sessionKey identifies the calls that share a session.
type sessionKey struct {
	base, node, fingerprint string
	creds                   providers.Credentials
}

// sessionFunc is the part of a call that needs a session.
type sessionFunc func(context.Context, *conn) error

// Close logs out of all sessions. The driver remains usable, but each later call logs in and out.
func (d *driver) Close() error {
	d.sessions.Close()
	return nil
}

// withSession runs do in the machine's session, after any earlier call has finished. The session is
// then either kept or closed. do's context ends before ctx, to leave time for the logout.
func (d *driver) withSession(ctx context.Context, m providers.Machine, do sessionFunc) error {
	return d.run(ctx, m, do, d.sessions.Use)
}

// withSessionNow is like withSession, but opens a second session instead of waiting, so that a
// command immediately follows the final safety check (S4, S5).
func (d *driver) withSessionNow(ctx context.Context, m providers.Machine, do sessionFunc) error {
	return d.run(ctx, m, do, func(ctx context.Context, key sessionKey, use func(*conn) *conn) error {
		if !d.sessions.UseNow(ctx, key, use) {
			if c := use(nil); c != nil {
				c.close(ctx)
			}
		}
		return nil
	})
}

func (d *driver) run(ctx context.Context, m providers.Machine, do sessionFunc, acquire func(context.Context, sessionKey, func(*conn) *conn) error) error {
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
	end, _ := ctx.Deadline()
	work, cancel := context.WithDeadline(ctx, end.Add(-min(time.Until(end)/5, logOutReserve)))
	defer cancel()
	waitErr := acquire(ctx, sessionKey{base, m.Node, m.Fingerprint, m.Credentials}, func(c *conn) *conn {
		c, err = d.inSession(work, base, m, c, do)
		if c == nil || c.reusable(err) {
			return c
		}
		c.close(ctx)
		return nil
	})
	if waitErr != nil {
		return waitErr
	}
	return err
}

// inSession runs do on c, or in a new session if c is nil or has expired. It logs in at most once,
// because BMCs lock accounts.
func (d *driver) inSession(ctx context.Context, base string, m providers.Machine, c *conn, do sessionFunc) (*conn, error) {
	if ctx.Err() != nil {
		return c, providers.Refusedf(fencing.TimedOut, "nothing was sent: an earlier request to the same endpoint used up the deadline")
	}
	if c != nil {
		c.commandSent = false
		err := d.authenticated(ctx, c, do)
		if !c.sessionExpired(ctx, err) {
			return c, d.recordFailure(c, err)
		}
		d.resetOffCounts(base)
		c.close(ctx)
	}
	cfg, err := d.tls.Config(m)
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "tls: %v", err)
	}
	c = &conn{base: base, http: d.manners.HTTP(base, cfg, d.opts.MaxBodyBytes, d.front.Now).WithDial(d.dial), now: d.front.Now, creds: m.Credentials, basic: d.opts.BasicAuth}
	if !c.basic {
		err = d.guarded(ctx, c, d.logIn)
	}
	if err == nil {
		err = d.authenticated(ctx, c, do)
	}
	return c, d.recordFailure(c, err)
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

// recordFailure returns err without secrets. It drops the cached service root and the Off counts,
// because the BMC may have restarted.
func (d *driver) recordFailure(c *conn, err error) error {
	if err == nil {
		return nil
	}
	d.resetOffCounts(c.base)
	d.mu.Lock()
	delete(d.roots, c.base)
	d.mu.Unlock()
	p := providers.ProblemOf(err)
	if p.Kind == fencing.TimedOut {
		d.manners.Silent(c.base, c.http)
	}
	// A gap in the fixed advice would reveal a password such as "password".
	if before, after, advised := strings.Cut(p.Text, advice[p.Kind]); advised {
		p.Text = c.redact(before) + advice[p.Kind] + c.redact(after)
	} else {
		p.Text = c.redact(p.Text)
	}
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
	case fencing.Unreachable, fencing.Failed:
		return c.broken
	}
	return false
}

// reusable reports whether to keep the session after a call that returned err. Machines that share
// an endpoint keep none, because together they would use up its sessions.
func (c *conn) reusable(err error) bool {
	if c.broken || c.shared || c.session == "" && !c.basic {
		return false
	}
	switch providers.KindOf(err) {
	case fencing.NoFailure, fencing.Busy, fencing.Ambiguous, fencing.WrongMachine, fencing.TimedOut:
		return true // a new session would not help
	}
	return false
}
