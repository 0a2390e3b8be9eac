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
)

// The behaviours of a fake service. The values appear in subtest names.
const (
	takes      = "accepts"
	refuses    = "rejects permanently"
	limits     = "returns 429 with a delay"
	limitsBare = "returns 429 without a delay"
	breaks     = "returns 500"
	endless    = "sends an endless response"
	hangs      = "hangs"
	dressed    = "returns an error with status 200"
	silently   = "accepts and hangs"
)

// pause is the delay that a rate-limited service requests.
const pause = 2 * time.Second

// taking is something that a service has accepted: a message, or the opening or resolution of an alert.
type taking struct {
	key, text string
	ends      bool
}

// player is a running fake of one service for one channel.
type player struct {
	station *station
	mu      sync.Mutex
	how     string
	asked   []time.Time
	got     []taking
	// written is the number of bytes of an endless response that were sent before the client disconnected.
	written int
	// bodies has the body of each accepted request.
	bodies []string
	// limiters enforce the service's rate limits. They are set only in virtual time.
	limiters []limiter
}

type limiter interface{ Allow() bool }

func (p *player) behave(how string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.how = how
}

func (p *player) times() []time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]time.Time(nil), p.asked...)
}

func (p *player) all() []taking {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]taking(nil), p.got...)
}

// open returns the unresolved alerts, and the total number of alerts that were opened.
func (p *player) open() (open map[string]bool, opened int) {
	open = map[string]bool{}
	for _, g := range p.all() {
		if g.ends {
			delete(open, g.key)
		} else if !open[g.key] {
			open[g.key], opened = true, opened+1
		}
	}
	return open, opened
}

func (p *player) serve(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	p.mu.Lock()
	p.asked = append(p.asked, time.Now())
	how := p.how
	if how == takes && !strings.Contains(r.URL.Path, "/join/") && slices.ContainsFunc(p.limiters, func(l limiter) bool { return !l.Allow() }) {
		how = limits
		if p.station.bare {
			how = limitsBare
		}
	}
	if how == takes || how == silently {
		taken := p.station.take(w, r, body)
		if p.got = append(p.got, taken...); len(taken) > 0 {
			p.bodies = append(p.bodies, readable(r, body))
		}
	}
	p.mu.Unlock()
	switch how {
	case refuses:
		p.station.refuse(w)
	case limits:
		p.station.limit(w)
	case limitsBare:
		w.WriteHeader(http.StatusTooManyRequests)
	case breaks:
		http.Error(w, "<html>500</html>", http.StatusInternalServerError)
	case dressed:
		p.station.dress(w)
	case hangs, silently:
		<-r.Context().Done()
	case endless:
		for n := 0; ; {
			some, err := w.Write(make([]byte, 32<<10))
			if n += some; err != nil {
				p.mu.Lock()
				p.written = max(p.written, n)
				p.mu.Unlock()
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

// world is a loopback server that receives every connection from http.DefaultTransport. It routes each request to the
// fake whose ID appears in the host or URL.
type world struct {
	mu      sync.Mutex
	players map[string]*player
	plain   *httptest.Server
}

func (x *world) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	where := strings.ToLower(r.Host + r.URL.String())
	x.mu.Lock()
	var meant *player
	for id, p := range x.players {
		if strings.Contains(where, id) {
			meant = p
		}
	}
	x.mu.Unlock()
	if meant == nil {
		http.Error(w, "no fake service has this address", http.StatusTeapot)
		return
	}
	meant.serve(w, r)
}

func (x *world) play(id string, s *station) *player {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := &player{station: s, how: takes}
	x.players[strings.ToLower(id)] = p
	return p
}

func newWorld(t *testing.T) *world {
	t.Helper()
	x := &world{players: map[string]*player{}}
	secure := httptest.NewTLSServer(x)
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
