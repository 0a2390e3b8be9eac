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
	leaveTime = time.Second
	// late is how long a request that our side no longer waits for may take to
	// be put in order in the background: a log-in whose answer comes late is a
	// session to close.
	late = 5 * time.Second
)

// access is who asks, where, and about which Node's machine. Calls of one access share a session.
type access struct {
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
func (d *driver) with(ctx context.Context, m providers.Machine, do func(context.Context, *link) error) error {
	return d.run(ctx, m, do, d.sessions.Use)
}

// withNow does the same and waits for nobody: what a last look has permitted is sent at once,
// in a session of its own where a reading has the one that is kept (S4, S5).
func (d *driver) withNow(ctx context.Context, m providers.Machine, do func(context.Context, *link) error) error {
	return d.run(ctx, m, do, func(ctx context.Context, who access, use func(*link) *link) error {
		if !d.sessions.UseNow(ctx, who, use) {
			if l := use(nil); l != nil {
				l.close(ctx)
			}
		}
		return nil
	})
}

func (d *driver) run(ctx context.Context, m providers.Machine, do func(context.Context, *link) error, in func(context.Context, access, func(*link) *link) error) error {
	ctx, cancel := providers.Bounded(ctx)
	defer cancel()
	if ctx.Err() != nil {
		return providers.Problemf(fencing.TimedOut, "nothing was sent: %v", ctx.Err())
	}
	who, err := d.access(m)
	if err != nil {
		return err
	}
	end, _ := ctx.Deadline()
	work, cancel := context.WithDeadline(ctx, end.Add(-min(time.Until(end)/5, leaveTime)))
	defer cancel()
	waited := in(ctx, who, func(l *link) *link {
		l, err = d.within(work, m, l, do)
		if l == nil || l.serves(err) {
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
func (d *driver) access(m providers.Machine) (access, error) {
	e, err := parseAddress(m.Address, d.tls.Insecure)
	if err != nil {
		return access{}, providers.Problemf(fencing.Misconfigured, "%v", err)
	}
	if m.Credentials.Username == "" || m.Credentials.Password == "" {
		return access{}, providers.Problemf(fencing.Misconfigured, "the credentials are missing the username or the password; check the Secret")
	}
	return access{endpoint: e, node: m.Node, fingerprint: m.Fingerprint, creds: m.Credentials}, nil
}

// within runs do in the session that was kept, if there is one, and in a new one if the
// endpoint knows it no more. There is one log-in at most, because controllers lock accounts.
func (d *driver) within(ctx context.Context, m providers.Machine, l *link, do func(context.Context, *link) error) (*link, error) {
	if ctx.Err() != nil {
		return l, providers.Refusedf(fencing.TimedOut, "nothing was sent: an earlier request to the same endpoint used up the deadline")
	}
	if l != nil {
		l.acted = false
		err := do(ctx, l)
		if !l.outdated(ctx, err) {
			return l, d.failed(l, err)
		}
		d.mayHaveRestarted(l.base)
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
func (d *driver) failed(l *link, err error) error {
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
func (l *link) outdated(ctx context.Context, err error) bool {
	if err == nil || l.acted || ctx.Err() != nil {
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
func (l *link) serves(err error) bool {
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
func (d *driver) logIn(ctx context.Context, l *link) error {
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
func (l *link) logIn(ctx context.Context, path string) error {
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), untilEnd(ctx)+late)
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
		l.adopted = true
		return providers.Problemf(fencing.TimedOut, "POST %s: no complete response to the login within the deadline", path)
	}
}

// untilEnd is the time until ctx's deadline; without one there is none to add.
func untilEnd(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return max(time.Until(end), 0)
	}
	return 0
}

func (l *link) createSession(ctx context.Context, path string) error {
	a, err := l.sendOn(ctx, http.MethodPost, path, map[string]string{"UserName": l.creds.Username, "Password": l.creds.Password})
	if err != nil {
		return err
	}
	what := "POST " + path + " (login)"
	if _, host, redirected := redirectTarget(l.endpoint, a); redirected {
		return redirectProblem(what, a.Status, host)
	}
	if a.Status != http.StatusCreated && a.Status != http.StatusOK {
		return parseFault(what, a, l.now())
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
func (l *link) logOut(ctx context.Context) {
	if l.session != "" {
		_, _ = l.sendOn(ctx, http.MethodDelete, l.session, nil)
		l.session = ""
		l.token = ""
	}
}

// close ends the session and the connection on every path, also when ctx is
// over. It waits for that a little, so that the next call finds the endpoint's
// sessions free, and leaves a slow endpoint to a goroutine that ends by itself.
func (l *link) close(ctx context.Context) {
	if l.adopted {
		return
	}
	if l.session == "" {
		l.http.Close()
		return
	}
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), late)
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
