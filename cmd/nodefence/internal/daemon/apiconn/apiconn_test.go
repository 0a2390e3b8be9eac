package apiconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
)

// service is an in-memory address with HTTP/2 servers behind it. Each connection goes to the next server, and the last server
// gets all further connections.
type service struct {
	accepted chan net.Conn
	dials    atomic.Int32
	closing  sync.Once
}

func (s *service) Accept() (net.Conn, error) {
	if conn, ok := <-s.accepted; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (s *service) Close() error   { s.closing.Do(func() { close(s.accepted) }); return nil }
func (s *service) Addr() net.Addr { return &net.TCPAddr{} }

// serve starts the servers, and returns a monitored client with their URL. The handlers serve /readyz. A watch receives the given
// number of bytes per second. With 0 bytes, not even the response header arrives. Any other request succeeds.
func serve(t *testing.T, bytes int, servers ...http.HandlerFunc) (client *http.Client, url string, s *service) {
	t.Helper()
	type indexKey struct{}
	s = &service{accepted: make(chan net.Conn)}
	server := httptest.Server{Listener: s, EnableHTTP2: true, Config: &http.Server{
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, indexKey{}, min(int(s.dials.Add(1)), len(servers))-1)
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/prefix/readyz" {
				servers[r.Context().Value(indexKey{}).(int)](w, r)
				return
			}
			if r.Method != http.MethodGet {
				return
			}
			if bytes == 0 {
				hung(w, r)
			}
			for ; r.Context().Err() == nil; time.Sleep(time.Second) {
				_, _ = w.Write(make([]byte, bytes))
				w.(http.Flusher).Flush()
			}
		}),
	}}
	server.StartTLS()
	t.Cleanup(server.Close)
	cfg := &rest.Config{Host: "https://127.0.0.1/prefix", TLSClientConfig: rest.TLSClientConfig{Insecure: true}}
	cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		s.accepted <- far
		return near, nil
	}
	if err := Monitor(cfg); err != nil {
		t.Fatal(err)
	}
	client, err := rest.HTTPClientFor(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return client, cfg.Host, s
}

// watchFor opens a watch. It returns how long the watch lasted, how it ended, and the number of connections.
func watchFor(t *testing.T, limit time.Duration, bytes int, servers ...http.HandlerFunc) (lasted time.Duration, dials int, ended error) {
	t.Helper()
	client, url, s := serve(t, bytes, servers...)
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/watch", nil)
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	defer time.Sleep(5 * time.Minute) // synctest then verifies that the monitor has ended.
	response, err := client.Do(request)
	if err == nil {
		defer response.Body.Close()
		_, err = io.Copy(io.Discard, response.Body)
	}
	return time.Since(begin), int(s.dials.Load()), err
}

func ready(w http.ResponseWriter, _ *http.Request)   { fmt.Fprint(w, "ok") }
func unready(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }
func hidden(w http.ResponseWriter, _ *http.Request)  { w.WriteHeader(http.StatusForbidden) }
func hung(_ http.ResponseWriter, r *http.Request)    { <-r.Context().Done() }

func TestLeavesAFailedServer(t *testing.T) {
	for name, c := range map[string]struct {
		servers []http.HandlerFunc
		within  time.Duration
	}{
		"no response":                      {[]http.HandlerFunc{hung, ready}, 4 * time.Second},
		"not ready":                        {[]http.HandlerFunc{unready, ready}, time.Second},
		"the same server is reached again": {[]http.HandlerFunc{hung, hung, ready}, 6 * time.Second},
		"the others are electing a leader": {[]http.HandlerFunc{hung, unready, unready, ready}, 6 * time.Second},
		"a proxy rejects the check":        {[]http.HandlerFunc{hung, hidden}, 4 * time.Second},
		"the first attempts all fail":      {[]http.HandlerFunc{hung, hung, hung, hung, hung, hung, ready}, 25 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				lasted, _, err := watchFor(t, time.Minute, 100, c.servers...)
				if lasted > c.within || !errors.Is(err, net.ErrClosed) {
					t.Errorf("the watch ended after %s with %q, want %q within %s", lasted, err, net.ErrClosed, c.within)
				}
			})
		})
	}
}

// TestInterruptedRequestsCanBeRetried checks that a move ends requests with an error that client-go retries, whatever the
// transport reports.
func TestInterruptedRequestsCanBeRetried(t *testing.T) {
	for name, bytes := range map[string]int{"waiting for the header": 0, "reading the body": 100} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if _, _, err := watchFor(t, time.Minute, bytes, hung, ready); !utilnet.IsProbableEOF(err) {
					t.Errorf("the request ended with %q, after which an informer lists again", err)
				}
			})
		})
	}
}

func TestWatchFollowsTheChecksAfterGOAWAY(t *testing.T) {
	goAway := func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(100 * time.Millisecond) // Later checks then do not coincide with the data.
		w.Header().Set("Connection", "close")
	}
	synctest.Test(t, func(t *testing.T) {
		if lasted, _, err := watchFor(t, time.Minute, 100, goAway, ready); lasted > 5*time.Second || !utilnet.IsProbableEOF(err) {
			t.Errorf("the watch ended after %s with %q, want it to be resumed within 5s", lasted, err)
		}
		if lasted, _, err := watchFor(t, 10*time.Second, 2*busyBytes, goAway, ready); lasted < 10*time.Second && errors.Is(err, net.ErrClosed) {
			t.Errorf("a large list was ended after %s, want it to continue", lasted)
		}
	})
}

func TestStaysIfNoServerIsBetter(t *testing.T) {
	const watched = 10 * time.Minute
	const limited = 1 + attemptBurst + int(watched/attemptEvery)
	var requests atomic.Uint64
	slow := func(http.ResponseWriter, *http.Request) {
		time.Sleep(time.Duration(1500+rand.New(rand.NewPCG(1, requests.Add(1))).IntN(900)) * time.Millisecond)
	}
	stalling := func(http.ResponseWriter, *http.Request) {
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(8 * time.Second)))
	}
	for name, c := range map[string]struct {
		servers         []http.HandlerFunc
		bytes, maxDials int
	}{
		"healthy":                   {[]http.HandlerFunc{ready}, 100, 1},
		"a proxy rejects the check": {[]http.HandlerFunc{hidden}, 100, 1},
		"busy with a large list":    {[]http.HandlerFunc{hung, ready}, busyBytes, 1},
		"all are slow":              {[]http.HandlerFunc{slow}, 100, limited},
		"all stall every minute":    {[]http.HandlerFunc{stalling}, 100, limited},
		"none responds":             {[]http.HandlerFunc{hung}, 100, limited},
		"none is ready":             {[]http.HandlerFunc{unready}, 100, limited},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				lasted, dials, err := watchFor(t, watched, c.bytes, c.servers...)
				if lasted != watched || dials > c.maxDials {
					t.Errorf("the watch lasted %s (%v) with %d connections, want %s with at most %d", lasted, err, dials, watched, c.maxDials)
				}
			})
		})
	}
}

// TestWritesReplaceChecks checks that the connection is still proved once a second, by a write or by a check.
func TestWritesReplaceChecks(t *testing.T) {
	const requests = 20
	for _, c := range []struct {
		method string
		every  time.Duration
		want   int32
	}{
		{http.MethodPut, 600 * time.Millisecond, 0},
		{http.MethodPatch, 1500 * time.Millisecond, requests},
		{http.MethodPost, 600 * time.Millisecond, 12},
	} {
		synctest.Test(t, func(t *testing.T) {
			var checks atomic.Int32
			client, url, _ := serve(t, 1, func(http.ResponseWriter, *http.Request) { checks.Add(1) })
			ctx, cancel := context.WithCancel(t.Context())
			send := func(method string) *http.Response {
				request, err := http.NewRequestWithContext(ctx, method, url+"/lease", nil)
				if err != nil {
					t.Fatal(err)
				}
				response, err := client.Do(request)
				if err != nil {
					t.Fatal(err)
				}
				return response
			}
			watch := send(http.MethodGet)
			time.Sleep(10 * time.Millisecond) // Requests then do not coincide with checks.
			for range requests {
				send(c.method).Body.Close()
				time.Sleep(c.every)
			}
			if got := checks.Load(); got != c.want {
				t.Errorf("%s every %s: got %d checks, want %d", c.method, c.every, got, c.want)
			}
			cancel()
			watch.Body.Close()
			time.Sleep(5 * time.Minute)
		})
	}
}

// Without TLS, as behind kubectl proxy, a watch and a write each have a bare socket of their own.
func TestWriteDoesNotProveAnotherSocketWithoutTLS(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	c, err := newConnection(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	for _, method := range []string{http.MethodGet, http.MethodPut} {
		request, err := http.NewRequestWithContext(t.Context(), method, server.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := c.open(request, func() {})
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
	}
	if at := c.provedAt(); !at.IsZero() {
		t.Errorf("got the connection proved at %s, want a check of the watch's socket", at)
	}
}
