package notify_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/providers"
)

// inMemory carries requests to a fakeInternet without a network, so that tests can use virtual time.
type inMemory struct{ x *fakeInternet }

func (m inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	r = r.Clone(r.Context())
	r.Body = cmp.Or[io.ReadCloser](r.Body, http.NoBody)
	m.x.ServeHTTP(w, r)
	if err := r.Context().Err(); err != nil { // The service did not respond in time.
		return nil, err
	}
	return w.Result(), nil
}

func (m inMemory) Do(ctx context.Context, r providers.Request) (providers.Response, error) {
	return sender.Do(ctx, notify.Bounded{Next: m}, r)
}

func (inMemory) Close() {}

// newVirtualInternet is like newFakeInternet, for a synctest bubble. Unlike inMemory, it carries real HTTP over pipes, so
// a response can be endless.
func newVirtualInternet(t *testing.T) *fakeInternet {
	x := &fakeInternet{fakes: map[string]*fakeService{}, plain: &httptest.Server{URL: "http://service.test"}}
	listener := make(pipeListener)
	server := &http.Server{Handler: x}
	go func() { _ = server.Serve(listener) }()
	before := http.DefaultTransport
	http.DefaultTransport = &http.Transport{DialContext: listener.dial, DialTLSContext: listener.dial}
	t.Cleanup(func() {
		http.DefaultTransport = before
		synctest.Wait()
		_ = server.Close()
	})
	return x
}

// pipeListener accepts the connections of its dial method.
type pipeListener chan net.Conn

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, open := <-l; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// useDefaultTransport makes every kind of channel connect to a virtual internet.
func useDefaultTransport(s *notify.Settings) {
	s.Connect = func(*tls.Config) notify.Connection { return overDefaultTransport{} }
}

// overDefaultTransport is a connection with the product's size limit.
type overDefaultTransport struct{}

func (overDefaultTransport) Do(ctx context.Context, r providers.Request) (providers.Response, error) {
	return sender.Do(ctx, notify.Bounded{Next: http.DefaultTransport, MaxBytes: providers.DefaultMaxBody}, r)
}

func (overDefaultTransport) Close() {}

// virtual is one channel to a fake service that enforces its vendor's rate limit, in virtual time.
type virtual struct {
	*fakeService
	x       *fakeInternet
	channel string
}

// startLeader starts a leader. settings are added to the channel, and may replace its groupWait.
func (v virtual) startLeader(t *testing.T, settings string) *testNotifier {
	t.Helper()
	channel := strings.Replace(v.channel, "name: it,", "name: it, "+settings, 1)
	if strings.Contains(settings, "groupWait") {
		channel = strings.Replace(channel, ", groupWait: 0s", "", 1)
	}
	return start(t, channel, func(s *notify.Settings) {
		s.Connect = func(*tls.Config) notify.Connection { return inMemory{v.x} }
	})
}

func inVirtualTime(t *testing.T, s *serviceSpec, test func(*testing.T, virtual)) {
	t.Helper()
	x := &fakeInternet{fakes: map[string]*fakeService{}, plain: &httptest.Server{URL: "http://service.test"}}
	before := http.DefaultTransport
	http.DefaultTransport = inMemory{x}
	defer func() { http.DefaultTransport = before }()
	synctest.Test(t, func(t *testing.T) {
		p := x.addService("", s)
		if s.burst > 0 {
			p.limiters = append(p.limiters, rate.NewLimiter(rate.Every(s.every), s.burst))
		}
		if s.perMinute > 0 {
			p.limiters = append(p.limiters, &rollingWindow{size: s.perMinute, period: time.Minute})
		}
		if s.quota > 0 {
			p.limiters = append(p.limiters, &rollingWindow{size: s.quota, period: s.quotaPeriod})
		}
		test(t, virtual{p, x, channelTo(t, x, s, "VIRTUAL01")})
	})
}

// eachService runs a test in virtual time for each service that wanted accepts.
func eachService(t *testing.T, wanted func(*serviceSpec) bool, test func(*testing.T, virtual)) {
	t.Helper()
	for _, s := range allServices() {
		if wanted(s) {
			t.Run(s.name, func(t *testing.T) { inVirtualTime(t, s, test) })
		}
	}
}

func anyService(*serviceSpec) bool { return true }

func isPager(s *serviceSpec) bool { return s.alerts && s.name != "Alertmanager" }

func notAlertmanager(s *serviceSpec) bool { return s.name != "Alertmanager" }

// advance advances virtual time.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// notifications returns the texts that would notify a user. A service that tracks alerts notifies only when an alert
// opens.
func (s *fakeService) notifications() (texts []string) {
	open := map[string]bool{}
	for _, g := range s.all() {
		if !g.resolves && !open[g.key] {
			texts = append(texts, g.text)
		}
		open[g.key] = s.spec.alerts && !g.resolves
	}
	return texts
}

// requests returns the bodies of all accepted requests.
func (s *fakeService) requests() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.bodies, "\n")
}
