package providers_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/peers"
)

func serve(t *testing.T, h http.HandlerFunc) *httptest.Server {
	t.Helper()
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	return srv
}

func do(t *testing.T, r providers.Request, maxBody int64, timeout time.Duration) (providers.Response, error) {
	t.Helper()
	h := providers.NewHTTP(nil, maxBody, time.Now, nil)
	defer h.Close()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	a, err := h.Do(ctx, r)
	var sent *providers.SendError
	if err != nil && !errors.As(err, &sent) {
		t.Errorf("got %T, want *SendError: %v", err, err)
	}
	return a, err
}

func TestDo(t *testing.T) {
	var got *http.Request
	var body []byte
	srv := serve(t, func(w http.ResponseWriter, r *http.Request) {
		got = r.Clone(context.Background())
		body, _ = io.ReadAll(r.Body)
		w.Header().Set("X-Auth-Token", "t")
		w.WriteHeader(http.StatusTeapot)
		_, _ = io.WriteString(w, "short and stout")
	})
	before := time.Now()
	a, err := do(t, providers.Request{Method: http.MethodPost, URL: srv.URL + "/pot", Header: http.Header{"X-Tea": {"1"}}, Body: []byte("water")}, 0, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if a.Status != http.StatusTeapot || a.Reason != "I'm a teapot" || string(a.Body) != "short and stout" || a.Header.Get("X-Auth-Token") != "t" {
		t.Errorf("got response %+v, want the server's status, header and body", a)
	}
	if got.Method != http.MethodPost || got.URL.Path != "/pot" || got.Header.Get("X-Tea") != "1" || string(body) != "water" {
		t.Errorf("the server received %s %s %v %s, want the request unchanged", got.Method, got.URL, got.Header, body)
	}
	if got.Header.Get("Accept-Encoding") != "" {
		t.Error("the request has Accept-Encoding, which invites a decompression bomb")
	}
	if a.AskedAt.Before(before) || a.AnsweredAt.Before(a.AskedAt) || a.AnsweredAt.After(time.Now()) {
		t.Errorf("got AskedAt %v, AnsweredAt %v; want both in order and within the call", a.AskedAt, a.AnsweredAt)
	}
}

// TestBodiesAreBounded checks the exact limit on the size of a response body.
func TestBodiesAreBounded(t *testing.T) {
	var n atomic.Int64
	srv := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, strings.Repeat("x", int(n.Load())))
	})
	for size, fits := range map[int64]bool{0: true, 99: true, 100: true, 101: false, 1 << 20: false} {
		n.Store(size)
		a, err := do(t, providers.Request{Method: http.MethodGet, URL: srv.URL}, 100, time.Minute)
		if (err == nil) != fits || fits && int64(len(a.Body)) != size || !fits && !errors.Is(err, providers.ErrBodyTooLong) {
			t.Errorf("body of %d bytes: got %d bytes, %v; want accepted=%t", size, len(a.Body), err, fits)
		}
	}
	n.Store(providers.DefaultMaxBody + 1)
	if _, err := do(t, providers.Request{Method: http.MethodGet, URL: srv.URL}, 0, time.Minute); !errors.Is(err, providers.ErrBodyTooLong) {
		t.Errorf("default limit: got %v, want ErrBodyTooLong", err)
	}
}

func TestHeadersAreBounded(t *testing.T) {
	srv := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Long", strings.Repeat("x", 100<<10)) })
	_, err := do(t, providers.Request{Method: http.MethodGet, URL: srv.URL}, 0, time.Minute)
	if kind, message := providers.ExplainHTTP(err); kind != fencing.Malformed || !strings.Contains(message, "header") {
		t.Errorf("got %v (%s), want Malformed with a message about the header", kind, message)
	}
}

// TestRedirectsAreNotFollowed checks that a redirect is returned to the caller, so that credentials do not reach
// another host.
func TestRedirectsAreNotFollowed(t *testing.T) {
	var elsewhere atomic.Int32
	other := serve(t, func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) })
	for _, status := range []int{301, 302, 303, 307, 308} {
		srv := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", other.URL)
			w.WriteHeader(status)
		})
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			a, err := do(t, providers.Request{Method: method, URL: srv.URL, Header: http.Header{"Authorization": {"x"}}}, 0, time.Minute)
			if err != nil || a.Status != status || a.Header.Get("Location") != other.URL {
				t.Errorf("%s %d: got %+v, %v; want the redirect itself", method, status, a, err)
			}
		}
	}
	if elsewhere.Load() != 0 {
		t.Error("the client followed a redirect to another host")
	}
}

// TestNoProxy checks that the client ignores the environment's proxy, which would see the credentials. TestMain
// sets the proxy, because net/http reads the environment only once.
func TestNoProxy(t *testing.T) {
	srv := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	_, port, _ := net.SplitHostPort(srv.Listener.Addr().String())
	// This address reaches the local host but, unlike a loopback address, is not exempt from proxies.
	url := "http://0.0.0.0:" + port
	if proxy, err := http.ProxyFromEnvironment(httptest.NewRequest(http.MethodGet, url, nil)); proxy == nil || err != nil {
		t.Fatalf("the environment names no proxy (%v), so this proves nothing", err)
	}
	if a, err := do(t, providers.Request{Method: http.MethodGet, URL: url}, 0, time.Minute); err != nil || a.Status != http.StatusTeapot {
		t.Errorf("got %+v, %v; want HTTP 418 directly from the server", a, err)
	}
}

// TestRetries checks that only GET and DELETE, which are safe to repeat, are retried after a transport error.
// AskedAt must be the time of the successful attempt.
func TestRetries(t *testing.T) {
	for method, attempts := range map[string]int32{
		http.MethodGet: 3, http.MethodDelete: 3, http.MethodPost: 1, http.MethodPatch: 1, http.MethodPut: 1,
	} {
		var n atomic.Int32
		cut := serve(t, func(http.ResponseWriter, *http.Request) { n.Add(1); panic(http.ErrAbortHandler) })
		_, err := do(t, providers.Request{Method: method, URL: cut.URL, Body: []byte("x")}, 0, time.Minute)
		if err == nil || n.Load() != attempts {
			t.Errorf("%s: got %d attempts, error %v; want %d attempts and an error", method, n.Load(), err, attempts)
		}
		if kind, message := providers.ExplainHTTP(err); kind != fencing.Failed || !strings.Contains(message, "closed the connection") {
			t.Errorf("%s: got %v (%s), want Failed because of a closed connection", method, kind, message)
		}
		var sent *providers.SendError
		if errors.As(err, &sent) && !sent.Sent {
			t.Errorf("%s: SendError.Sent is false, although the request was sent", method)
		}
	}
	var n atomic.Int32
	var dropped, answered atomic.Pointer[time.Time]
	flaky := serve(t, func(_ http.ResponseWriter, _ *http.Request) {
		if n.Add(1) < 3 {
			dropped.Store(new(time.Now()))
			panic(http.ErrAbortHandler)
		}
		answered.Store(new(time.Now()))
	})
	a, err := do(t, providers.Request{Method: http.MethodGet, URL: flaky.URL}, 0, time.Minute)
	const pause = 50 * time.Millisecond // the minimum between two attempts
	if err != nil || a.AskedAt.Sub(*dropped.Load()) < pause || a.AskedAt.After(*answered.Load()) {
		t.Errorf("got AskedAt %v, want a pause after the dropped attempt (%v) and before the response (%v); error: %v", a.AskedAt, dropped.Load(), answered.Load(), err)
	}
	n.Store(0)
	refused := serve(t, func(w http.ResponseWriter, _ *http.Request) { n.Add(1); w.WriteHeader(http.StatusServiceUnavailable) })
	if a, err := do(t, providers.Request{Method: http.MethodGet, URL: refused.URL}, 0, time.Minute); err != nil || a.Status != 503 || n.Load() != 1 {
		t.Errorf("got %d attempts, %+v, %v; want HTTP 503 without a retry", n.Load(), a, err)
	}
}

// TestRetryOnDroppedConnection covers a server that drops a reused connection when a request arrives. AskedAt must be the time
// of the repeated request.
func TestRetryOnDroppedConnection(t *testing.T) {
	var n atomic.Int32
	var dropped, answered atomic.Pointer[time.Time]
	dropped.Store(new(time.Now()))
	srv := serve(t, func(_ http.ResponseWriter, _ *http.Request) {
		if n.Add(1) == 2 {
			dropped.Store(new(time.Now()))
			panic(http.ErrAbortHandler)
		}
		answered.Store(new(time.Now()))
	})
	h := providers.NewHTTP(nil, 0, time.Now, nil)
	defer h.Close()
	for range 2 {
		a, err := h.Do(t.Context(), providers.Request{Method: http.MethodGet, URL: srv.URL})
		if err != nil || a.AskedAt.Before(*dropped.Load()) || a.AskedAt.After(*answered.Load()) {
			t.Errorf("got AskedAt %v, want between %v and %v; error: %v", a.AskedAt, dropped.Load(), answered.Load(), err)
		}
	}
	if n.Load() != 3 {
		t.Errorf("got %d requests, want 3", n.Load())
	}
}

// TestDeadlines checks that the context bounds the whole request, from the dial to the last byte.
func TestDeadlines(t *testing.T) {
	hanging := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	dribbling := serve(t, func(w http.ResponseWriter, r *http.Request) {
		for r.Context().Err() == nil {
			_, _ = io.WriteString(w, " ")
			_ = http.NewResponseController(w).Flush()
			time.Sleep(10 * time.Millisecond)
		}
	})
	for name, url := range map[string]string{"hanging": hanging.URL, "dribbling": dribbling.URL} {
		// Neither server ever finishes, so only the deadline can end the request.
		_, err := do(t, providers.Request{Method: http.MethodGet, URL: url}, 0, 100*time.Millisecond)
		if kind, message := providers.ExplainHTTP(err); kind != fencing.TimedOut || message != "no complete response within the deadline" {
			t.Errorf("%s: got %v (%s), want TimedOut without a complete response", name, kind, message)
		}
	}
	h := providers.NewHTTP(nil, 0, time.Now, nil)
	defer h.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := h.Do(ctx, providers.Request{Method: http.MethodGet, URL: hanging.URL})
	var sent *providers.SendError
	if !errors.As(err, &sent) || sent.Sent || !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled context: got %v, want context.Canceled with nothing sent", err)
	}
}

// serveRaw starts a server that writes the given bytes to every connection, and returns its address.
func serveRaw(t *testing.T, response string) (addr string) {
	t.Helper()
	return accept(t, func(c net.Conn) {
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		_, _ = bufio.NewReader(c).ReadByte()
		_, _ = io.WriteString(c, response)
	})
}

// accept handles the connections to a new loopback address concurrently, until the test ends.
func accept(t *testing.T, handle func(net.Conn)) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); wg.Wait() })
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer func() { _ = c.Close() }()
				handle(c)
			})
		}
	})
	return l.Addr().String()
}

// TestInvalidHTTP checks that a response that is not valid HTTP causes a failure with an explanation.
func TestInvalidHTTP(t *testing.T) {
	plain := serve(t, func(http.ResponseWriter, *http.Request) {})
	for name, c := range map[string]struct{ url, wantText string }{
		"HTTP instead of TLS": {"https://" + plain.Listener.Addr().String(), "does not use TLS"},
		"SSH instead of TLS":  {"https://" + serveRaw(t, "SSH-2.0-OpenSSH_9.2\r\n"), "does not use TLS"},
		"SSH":                 {"http://" + serveRaw(t, "SSH-2.0-OpenSSH_9.2\r\n"), "invalid HTTP response"},
		"a bad status":        {"http://" + serveRaw(t, "HTTP/1.1 2x0 OK\r\n\r\n"), "invalid HTTP response"},
		"a bad header":        {"http://" + serveRaw(t, "HTTP/1.1 200 OK\r\nno colon\r\n\r\n"), "invalid HTTP response"},
		"a bad chunk":         {"http://" + serveRaw(t, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n"), ""},
		"truncated body":      {"http://" + serveRaw(t, "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf"), "before its response was complete"},
	} {
		_, err := do(t, providers.Request{Method: http.MethodPost, URL: c.url}, 0, time.Minute)
		kind, message := providers.ExplainHTTP(err)
		if err == nil || kind != fencing.Malformed && kind != fencing.Failed || !strings.Contains(message, c.wantText) {
			t.Errorf("%s: got %v: %s (%v), want Malformed or Failed with %q", name, kind, message, err, c.wantText)
		}
		if (c.wantText == "does not use TLS" || c.wantText == "invalid HTTP response") && kind != fencing.Malformed {
			t.Errorf("%s: got %v, want Malformed", name, kind)
		}
	}
}

func TestConnectionRefused(t *testing.T) {
	addr := peers.RequirePort(t).Address()
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		_, err := do(t, providers.Request{Method: method, URL: "http://" + addr}, 0, time.Minute)
		var sent *providers.SendError
		if kind, message := providers.ExplainHTTP(err); kind != fencing.Unreachable || !strings.Contains(message, "cannot connect") || !errors.As(err, &sent) || sent.Sent {
			t.Errorf("%s: got %v (%s), want Unreachable with nothing sent", method, kind, message)
		}
	}
}

func TestBadRequest(t *testing.T) {
	if _, err := do(t, providers.Request{Method: "GET", URL: "http://[::1"}, 0, time.Minute); err == nil {
		t.Error("Do accepted an invalid URL")
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)
	for in, want := range map[string]time.Duration{
		"": 0, "0": 0, "30": 30 * time.Second, " 30 ": 30 * time.Second, "-5": 0, "86400": 5 * time.Minute, "99999999999999999999": 0,
		"soon": 0, "1.5": 0, "Mon, 04 May 2026 03:02:31 GMT": 30 * time.Second, "Mon, 04 May 2026 03:00:00 GMT": 0, "Tue, 05 May 2026 03:02:01 GMT": 5 * time.Minute,
	} {
		if got := providers.RetryAfter(http.Header{"Retry-After": {in}}, now); got != want {
			t.Errorf("%q: got %v, want %v", in, got, want)
		}
	}
	if got := providers.RetryAfter(http.Header{}, now); got != 0 {
		t.Errorf("no header: got %v, want 0", got)
	}
}

// FuzzRetryAfter checks that the delay is between 0 and 5 minutes for any header.
func FuzzRetryAfter(f *testing.F) {
	for _, s := range []string{"", "30", "-1", "Mon, 04 May 2026 03:02:31 GMT", "9223372036854775807", "Mon, 04 May 9999 03:02:31 GMT"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, in string) {
		got := providers.RetryAfter(http.Header{"Retry-After": {in}}, time.Now())
		if got < 0 || got > 5*time.Minute {
			t.Errorf("%q: got %v, want 0 to 5 minutes", in, got)
		}
	})
}

func TestExplainHTTPCoversEveryError(t *testing.T) {
	for _, err := range []error{errors.New("x"), io.EOF, io.ErrUnexpectedEOF, context.Canceled, &providers.SendError{Err: errors.New("y")}, fmt.Errorf("z: %w", providers.ErrFingerprint)} {
		if kind, message := providers.ExplainHTTP(err); kind == fencing.NoFailure || message == "" {
			t.Errorf("%v: got %v %q, want a failure kind and a message", err, kind, message)
		}
	}
}
