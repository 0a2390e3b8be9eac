package vcenter

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/simulator/vpx"
	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/internal/endpoint"
	"github.com/nodefence/nodefence/test/lab/internal/quota"
)

// Account is a vCenter login.
type Account struct {
	Name, Password string
	// ReadOnly accounts cannot control the power.
	ReadOnly bool
}

// Config describes a server.
type Config struct {
	// Machines become the virtual machines of a single host.
	Machines []*lab.Machine
	Accounts []Account
	// Listener, if set, is used instead of a free loopback port.
	Listener net.Listener
}

// Call is one SOAP request.
type Call struct {
	// Method is the name of the API method, such as RetrievePropertiesEx.
	Method string
	Body   []byte
}

// Server is a vCenter on loopback. Start it with [Start].
type Server struct {
	quota.Limits
	// Requests limits how many requests vCenter executes concurrently.
	Requests *quota.Queue

	model    *simulator.Model
	http     *httptest.Server
	accounts []Account
	vms      []*machineVM
	closed   sync.Once

	mu            sync.Mutex // guards the following fields
	calls         []Call
	intercept     func(http.ResponseWriter, *http.Request, Call) bool
	sessions      map[string]bool // the valid session cookies
	otherSessions int
}

// Start starts a server.
func Start(cfg Config) (*Server, error) {
	s := &Server{Requests: quota.NewQueue(maxRequests), accounts: cfg.Accounts, sessions: map[string]bool{}}
	s.model = &simulator.Model{
		ServiceContent: vpx.ServiceContent, RootFolder: vpx.RootFolder,
		Datacenter: 1, Host: 1, Datastore: 1, Machine: len(cfg.Machines),
	}
	if err := s.model.Create(); err != nil {
		s.model.Remove()
		return nil, err
	}
	if err := s.adopt(cfg.Machines); err != nil {
		s.model.Remove()
		return nil, err
	}
	s.installAuth()
	service := s.model.Service
	service.Listen = &url.URL{User: url.UserPassword("nobody", "")} // makes the simulator call ValidLogin
	service.RegisterSDK(s.registry())
	s.http = endpoint.NewServer(cfg.Listener, http.HandlerFunc(s.serve))
	s.http.StartTLS()
	return s, nil
}

func (s *Server) registry() *simulator.Registry { return s.model.Map() }

// URL returns the server's base URL, without a path.
func (s *Server) URL() string { return s.http.URL }

// Addr returns the server's host:port.
func (s *Server) Addr() string { return s.http.Listener.Addr().String() }

// CAPEM returns the certificate to trust.
func (s *Server) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.http.Certificate().Raw})
}

// Close stops the server. A hanging interceptor must return when its request's context ends.
func (s *Server) Close() {
	s.closed.Do(func() {
		s.http.CloseClientConnections()
		s.http.Close()
		s.model.Remove()
	})
}

// Fingerprint returns the SHA-256 of the certificate, in lower-case hexadecimal.
func (s *Server) Fingerprint() string {
	sum := sha256.Sum256(s.http.Certificate().Raw)
	return hex.EncodeToString(sum[:])
}

// Intercept passes each call to f first. If f returns true, it has written the response.
func (s *Server) Intercept(f func(http.ResponseWriter, *http.Request, Call) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = f
}

// Calls returns all calls so far.
func (s *Server) Calls() []Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

// Count returns the total number of calls of the given methods.
func (s *Server) Count(methods ...string) (n int) {
	for _, c := range s.Calls() {
		if slices.Contains(methods, c.Method) {
			n++
		}
	}
	return n
}

// Sessions returns the number of open sessions.
func (s *Server) Sessions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)
}

// ForgetSessions drops all sessions, as a restart of vCenter does.
func (s *Server) ForgetSessions() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.sessions)
}

const maxRequests = 640

// lockout has the defaults of VMware Cloud Foundation 4.5. It counts from the first failure, as VMware's directory
// service does.
var lockout = quota.Lockout{Threshold: 5, ResetAfter: 3 * time.Minute, FromFirst: true, Duration: 15 * time.Minute}

// MaxSessions is the default of config.vmacore.soap.maxSessionCount.
const MaxSessions = 3000

// OccupySessions sets how many sessions other clients hold.
func (s *Server) OccupySessions(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.otherSessions = n
}

func (s *Server) full() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)+s.otherSessions >= MaxSessions
}

var methodPattern = regexp.MustCompile(`<Body[^>]*><(\w+)`)

// serve records a call, applies the limits and passes the call to the simulator. It also tracks the sessions.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	if err != nil {
		return // the client has disconnected
	}
	c := Call{Body: body}
	if m := methodPattern.FindSubmatch(body); m != nil {
		c.Method = string(m[1])
	}
	s.mu.Lock()
	s.calls = append(s.calls, c)
	intercept := s.intercept
	s.mu.Unlock()
	if intercept != nil && intercept(w, r, c) {
		return
	}
	if s.Take("proxy", quota.Bucket{Size: 200, Refill: 200, Every: time.Second}) > 0 {
		w.WriteHeader(http.StatusTooManyRequests)
		return
	}
	leave, err := s.Requests.Enter(r.Context())
	if err != nil {
		return // the client has disconnected
	}
	defer leave()
	if c.Method == "Login" && s.full() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	cookie, err := r.Cookie(soap.SessionCookieName)
	s.mu.Lock() // the cookie may belong to a session that has ended
	if err == nil && !s.sessions[cookie.Value] {
		r.Header.Del("Cookie")
	}
	s.mu.Unlock()
	if r.URL.Path != vim25.Path {
		http.NotFound(w, r)
		return
	}
	s.syncPower()
	r.Body = io.NopCloser(bytes.NewReader(body))
	s.model.Service.ServeMux.ServeHTTP(&sessionRecorder{ResponseWriter: w, server: s}, r)
	if c.Method == "Logout" && err == nil {
		s.mu.Lock()
		delete(s.sessions, cookie.Value)
		s.mu.Unlock()
	}
}

// sessionRecorder records a new session before the client receives its cookie.
type sessionRecorder struct {
	http.ResponseWriter
	server *Server
}

// WriteHeader records any session cookie in the response.
func (b *sessionRecorder) WriteHeader(status int) {
	for _, c := range (&http.Response{Header: b.Header()}).Cookies() {
		if c.Name == soap.SessionCookieName {
			b.server.mu.Lock()
			b.server.sessions[c.Value] = true
			b.server.mu.Unlock()
		}
	}
	b.ResponseWriter.WriteHeader(status)
}

// installAuth overrides the simulator's authentication and authorization, which allow everything.
func (s *Server) installAuth() {
	s.registry().SessionManager().ValidLogin = func(l *types.Login) bool {
		correct := slices.ContainsFunc(s.accounts, func(a Account) bool { return a.Name == l.UserName && a.Password == l.Password })
		return s.LogIn(l.UserName, correct, lockout)
	}
	s.registry().Put(&authorization{s.registry().Get(*s.model.ServiceContent.AuthorizationManager).(*simulator.AuthorizationManager), s})
}

// mayChange reports whether the caller has more than read-only access.
func (s *Server) mayChange(ctx *simulator.Context) bool {
	return ctx.Session != nil && slices.ContainsFunc(s.accounts, func(a Account) bool { return a.Name == ctx.Session.UserName && !a.ReadOnly })
}

var errUnknown = errors.New("vcenter: no such machine")
