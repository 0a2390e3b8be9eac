package vsphere

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// logInTime bounds a log-in, also one whose callers have all gone.
	loginTimeout = 30 * time.Second
	// logOutTime bounds a log-out.
	logoutTimeout = 3 * time.Second
	// refusedFor is how long a refused account is not tried again. All machines of a
	// vCenter have the same account, and after 5 refusals within 3 minutes vCenter locks
	// it, for everybody who uses it (the default lockout policy of vCenter Single Sign-On).
	loginBackoff = time.Minute
)

// access is who asks, and where. Questions of one access go into one call.
type access struct {
	host, fingerprint string
	creds             providers.Credentials
}

// sessions keeps one session for each access while it is of use. A log-in costs vCenter
// more than all that follows, and each is an event in its log.
type sessions struct {
	tls  providers.TLS
	keep time.Duration
	now  func() time.Time
	ran  lastHosts

	mu      sync.Mutex
	open    map[access]*session
	refused map[access]refusal
	alive   map[*session]bool // until they are logged out
}

// refusal is a log-in that vCenter refused.
type refusal struct {
	until time.Time
	why   *providers.Problem
}

// session is one log-in, from its beginning to the log-out.
type session struct {
	who   access
	ready chan struct{} // closed when link or err is set
	link  *link
	err   error
	gone  chan struct{} // closed after the log-out

	// abandon ends what is done before the log-in is sent.
	abandon context.CancelFunc

	users int
	idle  *time.Timer // the log-out that is due
	ended bool        // nobody new may use it
}

func newSessions(t providers.TLS, keep time.Duration, now func() time.Time) *sessions {
	return &sessions{tls: t, keep: keep, now: now, open: map[access]*session{}, refused: map[access]refusal{}, alive: map[*session]bool{}}
}

// with does something in a session. When vCenter has ended a session that was kept, it is
// done anew in another: what was refused for that reason was not carried out.
func (s *sessions) with(ctx context.Context, who access, do func(*link) error) error {
	kept, err := s.once(ctx, who, do)
	var p *providers.Problem
	if kept && errors.As(err, &p) && p.Code == notAuthenticated {
		_, err = s.once(ctx, who, do)
	}
	return err
}

func (s *sessions) once(ctx context.Context, who access, do func(*link) error) (kept bool, err error) {
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if p := s.refusal(who); p != nil {
		return false, p
	}
	e, kept := s.acquire(who)
	defer func() { s.release(e, err) }()
	select {
	case <-e.ready:
	case <-ctx.Done():
		return kept, ctx.Err()
	}
	if e.err != nil {
		return kept, e.err
	}
	return kept, do(e.link)
}

// enter gives the session of an access, or begins one.
func (s *sessions) acquire(who access) (e *session, kept bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e = s.open[who]
	if e != nil {
		if e.idle != nil {
			e.idle.Stop()
		}
		e.users++
		return e, true
	}
	e = &session{who: who, ready: make(chan struct{}), gone: make(chan struct{}), users: 1}
	waited, cancel := context.WithCancel(context.Background())
	e.abandon = cancel
	s.open[who] = e
	s.alive[e] = true
	go s.run(waited, e)
	return e, false
}

// run logs in. Once the log-in is sent, it goes on when nobody waits any more: an answer
// that comes late has opened a session all the same, which must be closed.
func (s *sessions) run(waited context.Context, e *session) {
	defer e.abandon()
	l, err := dial(e.who, s.tls, s.now)
	if err == nil {
		l.ran = &s.ran
		err = l.loadServiceContent(waited)
	}
	if err == nil {
		err = l.logIn(e.who.creds)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var p *providers.Problem
	if errors.As(err, &p) && p.Kind == fencing.Unauthorized {
		maps.DeleteFunc(s.refused, func(_ access, r refusal) bool { return time.Now().After(r.until) })
		s.refused[e.who] = refusal{time.Now().Add(loginBackoff), p}
	}
	if err != nil {
		s.end(e)
	}
	e.link = l
	e.err = err
	close(e.ready)
	if e.users == 0 {
		s.retire(e, 0)
	}
}

// refusal tells what vCenter said to the account a moment ago.
func (s *sessions) refusal(who access) *providers.Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.refused[who]
	left := time.Until(r.until).Round(time.Second)
	if !ok || left <= 0 {
		return nil
	}
	return &providers.Problem{Kind: r.why.Kind, Code: r.why.Code, Refused: true, RetryAfter: left,
		Text: fmt.Sprintf("nothing was sent: the login was just rejected, and nodefence waits %s before retrying so that vCenter does not lock the account: %s", left, r.why.Text)}
}

// leave notes that a caller has done with a session. After a failure of the wire nobody
// else gets it: its connections may lead nowhere.
func (s *sessions) release(e *session, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && !reusable(err) {
		s.end(e)
	}
	e.users--
	if e.users > 0 {
		return
	}
	select {
	case <-e.ready:
	default:
		e.abandon()
		return // run sees to the rest
	}
	if e.ended {
		s.retire(e, 0)
	} else {
		s.retire(e, s.keep)
	}
}

// reusable tells whether a session can be used after an error: vCenter has answered, and
// knows the session.
func reusable(err error) bool {
	var p *providers.Problem
	return errors.As(err, &p) && p.Code != transportFailure && p.Code != notAuthenticated
}

func (s *sessions) end(e *session) {
	e.ended = true
	if s.open[e.who] == e {
		delete(s.open, e.who)
	}
}

// retire logs out of a session that nobody uses, if nobody does within a time.
func (s *sessions) retire(e *session, after time.Duration) {
	if after == 0 {
		s.end(e)
		go s.logOut(e)
		return
	}
	e.idle = time.AfterFunc(after, func() {
		s.mu.Lock()
		due := e.users == 0 && !e.ended
		if due {
			s.end(e)
		}
		s.mu.Unlock()
		if due {
			s.logOut(e)
		}
	})
}

// logOut is called once for each session.
func (s *sessions) logOut(e *session) {
	if e.err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), logoutTimeout)
		defer cancel()
		_ = e.link.logOut(ctx) // vCenter ends it by itself after half an hour
	}
	if e.link != nil {
		e.link.soapTransport.CloseIdleConnections()
	}
	s.mu.Lock()
	delete(s.alive, e)
	s.mu.Unlock()
	close(e.gone)
}

// close logs out of all sessions, those in use when their callers have done with them, and
// waits for it a while.
func (s *sessions) close() {
	s.mu.Lock()
	for _, e := range s.open {
		s.end(e)
		if e.users == 0 {
			go s.logOut(e)
		}
	}
	alive := slices.Collect(maps.Keys(s.alive))
	s.mu.Unlock()
	enough := time.After(logoutTimeout)
	for _, e := range alive {
		select {
		case <-e.gone:
		case <-enough:
			return
		}
	}
}

// greet asks what vCenter offers.
func (l *link) loadServiceContent(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	err := l.do(context.WithValue(ctx, repeatable{}, true), "RetrieveServiceContent", func(ctx context.Context) error {
		c, err := vim25.NewClient(ctx, l.client.Client)
		if err == nil {
			l.client = c
		}
		return err
	})
	if err != nil {
		return err
	}
	if c := l.client.ServiceContent; c.SessionManager == nil || c.SearchIndex == nil {
		return providers.Problemf(fencing.Malformed, "RetrieveServiceContent: the response lacks a session manager or a search index: check that the address is vCenter or an ESXi host")
	}
	return nil
}

// logIn opens a session. It is sent once: vCenter locks accounts.
func (l *link) logIn(creds providers.Credentials) error {
	ctx, cancel := context.WithTimeout(context.Background(), loginTimeout)
	defer cancel()
	return l.do(ctx, "Login", func(ctx context.Context) error {
		r, err := methods.Login(ctx, l.client, &types.Login{This: *l.client.ServiceContent.SessionManager, UserName: creds.Username, Password: creds.Password})
		if err == nil {
			l.key = r.Returnval.Key
		}
		return err
	})
}

func (l *link) logOut(ctx context.Context) error {
	return l.do(ctx, "Logout", func(ctx context.Context) error {
		_, err := methods.Logout(ctx, l.client, &types.Logout{This: *l.client.ServiceContent.SessionManager})
		return err
	})
}
