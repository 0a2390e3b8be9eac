package notify_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// The behaviours of a fake service. The values appear in subtest names.
const (
	accepts                = "accepts"
	rejectsPermanently     = "rejects permanently"
	rateLimits             = "returns 429 with a delay"
	rateLimitsWithoutDelay = "returns 429 without a delay"
	returns500             = "returns 500"
	respondsEndlessly      = "sends an endless response"
	hangs                  = "hangs"
	errorWith200           = "returns an error with status 200"
	acceptsAndHangs        = "accepts and hangs"
)

// retryAfter is the delay that a rate-limited service requests.
const retryAfter = 2 * time.Second

// delivery is something that a service has accepted: a message, or the opening or resolution of an alert.
type delivery struct {
	key, text string
	resolves  bool
}

// fakeService is a running fake of one service for one channel.
type fakeService struct {
	spec      *serviceSpec
	mu        sync.Mutex
	behaviour string
	asked     []time.Time
	got       []delivery
	// written is the number of bytes of an endless response that were sent before the client disconnected.
	written int
	// bodies has the body of each accepted request.
	bodies []string
	// limiters enforce the service's rate limits. They are set only in virtual time.
	limiters []limiter
}

type limiter interface{ Allow() bool }

func (s *fakeService) behave(behaviour string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behaviour = behaviour
}

func (s *fakeService) requestTimes() []time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]time.Time(nil), s.asked...)
}

func (s *fakeService) all() []delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]delivery(nil), s.got...)
}

// open returns the unresolved alerts, and the total number of alerts that were opened.
func (s *fakeService) open() (open map[string]bool, opened int) {
	open = map[string]bool{}
	for _, g := range s.all() {
		if g.resolves {
			delete(open, g.key)
		} else if !open[g.key] {
			open[g.key], opened = true, opened+1
		}
	}
	return open, opened
}

func (s *fakeService) serve(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	s.asked = append(s.asked, time.Now())
	behaviour := s.behaviour
	if behaviour == accepts && !strings.Contains(r.URL.Path, "/join/") && slices.ContainsFunc(s.limiters, func(l limiter) bool { return !l.Allow() }) {
		behaviour = rateLimits
		if s.spec.noRetryAfter {
			behaviour = rateLimitsWithoutDelay
		}
	}
	if behaviour == accepts || behaviour == acceptsAndHangs {
		taken := s.spec.handle(w, r, body)
		if s.got = append(s.got, taken...); len(taken) > 0 {
			s.bodies = append(s.bodies, readable(r, body))
		}
	}
	s.mu.Unlock()
	switch behaviour {
	case rejectsPermanently:
		s.spec.refuse(w)
	case rateLimits:
		s.spec.limit(w)
	case rateLimitsWithoutDelay:
		w.WriteHeader(http.StatusTooManyRequests)
	case returns500:
		http.Error(w, "<html>500</html>", http.StatusInternalServerError)
	case errorWith200:
		s.spec.errorAs200(w)
	case hangs, acceptsAndHangs:
		<-r.Context().Done()
	case respondsEndlessly:
		for n := 0; ; {
			some, err := w.Write(make([]byte, 32<<10))
			if n += some; err != nil {
				s.mu.Lock()
				s.written = max(s.written, n)
				s.mu.Unlock()
				return
			}
		}
	}
}

// readable returns a request's text: its body without form encoding, after the title that ntfy takes in a header.
func readable(r *http.Request, body []byte) string {
	text := string(body)
	if r.Header.Get("Content-Type") == "application/x-www-form-urlencoded" {
		text, _ = url.QueryUnescape(text) // The service has already accepted it.
	}
	return r.Header.Get("Title") + text
}

// fakeInternet is a loopback server that receives every connection from http.DefaultTransport. It routes each request to the
// fake whose ID appears in the host or URL.
type fakeInternet struct {
	mu    sync.Mutex
	fakes map[string]*fakeService
	plain *httptest.Server
}

func (f *fakeInternet) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	where := strings.ToLower(r.Host + r.URL.String())
	f.mu.Lock()
	var meant *fakeService
	for id, p := range f.fakes {
		if strings.Contains(where, id) {
			meant = p
		}
	}
	f.mu.Unlock()
	if meant == nil {
		http.Error(w, "no fake service has this address", http.StatusTeapot)
		return
	}
	meant.serve(w, r)
}

func (f *fakeInternet) addService(id string, s *serviceSpec) *fakeService {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := &fakeService{spec: s, behaviour: accepts}
	f.fakes[strings.ToLower(id)] = p
	return p
}

func newFakeInternet(t *testing.T) *fakeInternet {
	t.Helper()
	x := &fakeInternet{fakes: map[string]*fakeService{}}
	secure := fasttls.NewServer(x)
	x.plain = httptest.NewServer(x)
	before := http.DefaultTransport
	here := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", secure.Listener.Addr().String())
		},
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // The certificate does not match the services' names.
	}
	http.DefaultTransport = here
	t.Cleanup(func() {
		http.DefaultTransport = before
		here.CloseIdleConnections()
		for _, s := range []*httptest.Server{secure, x.plain} {
			s.CloseClientConnections()
			s.Close()
		}
	})
	return x
}
