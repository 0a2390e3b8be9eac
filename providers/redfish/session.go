package redfish

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

const (
	// leaveTime is kept of a deadline to close the session in: a fifth of it, and
	// no more than this.
	logOutReserve = time.Second
	// late is how long a request that our side no longer waits for may take to
	// be put in order in the background: a log-in whose answer comes late is a
	// session to close.
	backgroundTimeout = 5 * time.Second
)

// access is who asks, where, and about which Node's machine. Calls of one access share a session.
type sessionKey struct {
	endpoint
	node        string
	fingerprint string
	creds       providers.Credentials
}

// Close logs out. The driver can be used all the same: then each call logs in and out.
func (d *driver) Close() error {
	d.sessions.Close()
	return nil
}

// with runs do within a session, which is kept for the next call or closed on every path; one
// call waits for the other. What do gets ends before ctx, so that there is time to close.
func (d *driver) withSession(ctx context.Context, m providers.Machine, do func(context.Context, *conn) error) error {
	return d.run(ctx, m, do, d.sessions.Use)
}

// withNow does the same and waits for nobody: what a last look has permitted is sent at once,
// in a session of its own where a reading has the one that is kept (S4, S5).
func (d *driver) withSessionNow(ctx context.Context, m providers.Machine, do func(context.Context, *conn) error) error {
	return d.run(ctx, m, do, func(ctx context.Context, key sessionKey, use func(*conn) *conn) error {
		if !d.sessions.UseNow(ctx, key, use) {
			if l := use(nil); l != nil {
				l.close(ctx)
			}
		}
		return nil
	})
}

func (d *driver) run(ctx context.Context, m providers.Machine, do func(context.Context, *conn) error, in func(context.Context, sessionKey, func(*conn) *conn) error) error {
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	if ctx.Err() != nil {
		return providers.Problemf(fencing.TimedOut, "nothing was sent: %v", ctx.Err())
	}
	key, err := d.sessionKey(m)
	if err != nil {
		return err
	}
	end, _ := ctx.Deadline()
	work, cancel := context.WithDeadline(ctx, end.Add(-min(time.Until(end)/5, logOutReserve)))
	defer cancel()
	waited := in(ctx, key, func(l *conn) *conn {
		l, err = d.inSession(work, m, l, do)
		if l == nil || l.reusable(err) {
			return l
		}
		l.close(ctx)
		return nil
	})
	if waited != nil {
		return waited
	}
	return err
}

// access checks what can be checked before anything is sent.
func (d *driver) sessionKey(m providers.Machine) (sessionKey, error) {
	e, err := parseAddress(m.Address, d.tls.Insecure)
	if err != nil {
		return sessionKey{}, providers.Problemf(fencing.Misconfigured, "%v", err)
	}
	if m.Credentials.Username == "" || m.Credentials.Password == "" {
		return sessionKey{}, providers.Problemf(fencing.Misconfigured, "the credentials are missing the username or the password; check the Secret")
	}
	return sessionKey{endpoint: e, node: m.Node, fingerprint: m.Fingerprint, creds: m.Credentials}, nil
}

// within runs do in the session that was kept, if there is one, and in a new one if the
// endpoint knows it no more. There is one log-in at most, because controllers lock accounts.
func (d *driver) inSession(ctx context.Context, m providers.Machine, l *conn, do func(context.Context, *conn) error) (*conn, error) {
	if ctx.Err() != nil {
		return l, providers.Refusedf(fencing.TimedOut, "nothing was sent: an earlier request to the same endpoint used up the deadline")
	}
	if l != nil {
		l.commandSent = false
		err := do(ctx, l)
		if !l.sessionExpired(ctx, err) {
			return l, d.failed(l, err)
		}
		d.resetOffCounts(l.base)
		l.close(ctx)
	}
	l, err := d.dial(m)
	if err != nil {
		return nil, err
	}
	err = d.logIn(ctx, l)
	if err == nil {
		err = do(ctx, l)
	}
	return l, d.failed(l, err)
}

// failed is err without secrets. After any failure the service root is read anew.
func (d *driver) failed(l *conn, err error) error {
	if err == nil {
		return nil
	}
	d.forget(l.base)
	if providers.KindOf(err) == fencing.TimedOut {
		d.manners.Silent(l.base, l.http)
	}
	return cleaned(l, err)
}

// outdated tells whether a session that was kept is what has failed: the endpoint has
// forgotten it, or dropped the connection. Then all can be done anew in another, unless a
// command may have been carried out.
func (l *conn) sessionExpired(ctx context.Context, err error) bool {
	if err == nil || l.commandSent || ctx.Err() != nil {
		return false
	}
	switch providers.KindOf(err) {
	case fencing.Unauthorized:
		return !l.basic // the password itself was refused
	case fencing.Unreachable, fencing.Failed:
		return l.broken
	}
	return false
}

// serves tells whether the next call may use the session: nothing has failed, or only what
// would fail in any other as well. Where several machines have one endpoint, they would have all
// its sessions.
func (l *conn) reusable(err error) bool {
	if l.broken || l.shared || l.session == "" && !l.basic {
		return false
	}
	switch providers.KindOf(err) {
	case fencing.NoFailure, fencing.Busy, fencing.Ambiguous, fencing.WrongMachine, fencing.TimedOut:
		return true
	}
	return false
}

// logIn opens a session, or does nothing with basic authentication.
func (d *driver) logIn(ctx context.Context, l *conn) error {
	if l.basic || ctx.Err() != nil {
		return ctx.Err() // a log-in for which no time is left would only be closed again
	}
	if d.leaks.known(l.base, l.now()) {
		return providers.Refusedf(fencing.Misconfigured, "login skipped: an earlier login opened a session that cannot be closed, and more logins would exhaust the BMC's sessions; set basicAuth")
	}
	root, err := d.root(ctx, l)
	if err != nil {
		return err
	}
	err = l.logIn(ctx, root.sessions)
	if p := providers.ProblemOf(err); err != nil && p.Code == leakedSession {
		d.leaks.note(l.base, l.now())
	}
	return err
}

// leakedSession is the code of a problem: a session is open, and nobody knows where.
const leakedSession = "session leaked"

// leaks are the endpoints that do not tell where a session is. They are forgotten after a
// while: the sessions have ended by themselves then, and the firmware may be a new one.
type leaks struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (l *leaks) known(base string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, ok := l.at[base]
	return ok && now.Sub(at) < time.Hour
}

func (l *leaks) note(base string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.at == nil {
		l.at = map[string]time.Time{}
	}
	l.at[base] = now
}

// logIn opens a session at path. A log-in is sent once and never again: controllers
// lock accounts. If ctx ends before the answer comes, the session may come to be all
// the same, and would stay: so the wait goes on in the background, and what comes is
// closed.
func (l *conn) logIn(ctx context.Context, path string) error {
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeLeft(ctx)+backgroundTimeout)
	done := make(chan error)
	abandoned := make(chan struct{})
	background := *l
	go func() {
		defer cancel()
		err := background.createSession(detached, path)
		select {
		case done <- err:
		case <-abandoned:
			background.logOut(detached)
			background.http.Close()
		}
	}()
	select {
	case err := <-done:
		l.token = background.token
		l.session = background.session
		return err
	case <-ctx.Done():
		close(abandoned)
		l.logInAbandoned = true
		return providers.Problemf(fencing.TimedOut, "POST %s: no complete response to the login within the deadline", path)
	}
}

// untilEnd is the time until ctx's deadline; without one there is none to add.
func timeLeft(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return max(time.Until(end), 0)
	}
	return 0
}

func (l *conn) createSession(ctx context.Context, path string) error {
	a, err := l.sendOn(ctx, http.MethodPost, path, map[string]string{"UserName": l.creds.Username, "Password": l.creds.Password})
	if err != nil {
		return err
	}
	what := "POST " + path + " (login)"
	if _, host, redirected := redirectTarget(l.endpoint, a); redirected {
		return redirectProblem(what, a.Status, host)
	}
	if a.Status != http.StatusCreated && a.Status != http.StatusOK {
		return responseProblem(what, a, l.now())
	}
	session := redfishapi.SessionPath(path, a.Header, a.Body)
	token := a.Header.Get("X-Auth-Token")
	switch {
	case token == "":
		return providers.Problemf(fencing.Malformed, "%s: HTTP %d without X-Auth-Token: no session was opened; if the endpoint's sessions do not work, set basicAuth", what, a.Status)
	case session == "":
		p := providers.Problemf(fencing.Malformed, "%s: HTTP %d without the session's Location and Id, so the session cannot be closed; set basicAuth", what, a.Status)
		p.Code = leakedSession
		return p
	}
	l.token = token
	l.session = session
	return nil
}

// logOut closes the session. Its failure is nobody's concern but the endpoint's:
// there, it ends by its time-out.
func (l *conn) logOut(ctx context.Context) {
	if l.session != "" {
		_, _ = l.sendOn(ctx, http.MethodDelete, l.session, nil)
		l.session = ""
		l.token = ""
	}
}

// close ends the session and the connection on every path, also when ctx is
// over. It waits for that a little, so that the next call finds the endpoint's
// sessions free, and leaves a slow endpoint to a goroutine that ends by itself.
func (l *conn) close(ctx context.Context) {
	if l.logInAbandoned {
		return
	}
	if l.session == "" {
		l.http.Close()
		return
	}
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), backgroundTimeout)
	done := make(chan struct{})
	background := *l
	go func() {
		defer cancel()
		defer close(done)
		background.logOut(detached)
		background.http.Close()
	}()
	const least, most = 100 * time.Millisecond, time.Second
	wait := least
	if end, ok := ctx.Deadline(); ctx.Err() == nil {
		wait = most
		if ok {
			wait = min(max(time.Until(end), least), most)
		}
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	}
}
