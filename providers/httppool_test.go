package providers_test

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/reuse"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/memnet"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// withSlowHandshakes runs test in virtual time. send requests the BMC's service root, and returns that request's log entry.
func withSlowHandshakes(t *testing.T, test func(h *providers.HTTP, send func(reuse.Policy) redfishbmc.Request)) {
	synctest.Test(t, func(t *testing.T) {
		network, m := memnet.New(), lab.New(lab.Config{Name: "m", UUID: lab.NewUUID()})
		b, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}, Listener: network.Listen("127.0.0.1:443")})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = b.Close(); m.Close(); network.Close(); time.Sleep(time.Minute) })
		b.Set(redfishbmc.SlowHandshake(3*time.Second), redfishbmc.Slow(time.Second))
		h := providers.NewHTTP(&tls.Config{InsecureSkipVerify: true}, 0, time.Now, network.Dial)
		test(h, func(p reuse.Policy) redfishbmc.Request {
			if _, err := h.Do(reuse.With(t.Context(), p), providers.Request{Method: http.MethodGet, URL: b.URL() + "/redfish/v1/"}); err != nil {
				t.Error(err)
				return redfishbmc.Request{}
			}
			requests := b.Requests()
			return requests[len(requests)-1]
		})
	})
}

func TestOnlyARequestWithAPolicyAnnouncesKeepAlive(t *testing.T) {
	withSlowHandshakes(t, func(_ *providers.HTTP, send func(reuse.Policy) redfishbmc.Request) {
		for policy, want := range map[reuse.Policy]string{reuse.Default: "", reuse.Shared: "keep-alive", reuse.Fresh: "keep-alive"} {
			if got := send(policy).Connection; got != want {
				t.Errorf("policy %d: got the Connection header %q, want %q", policy, got, want)
			}
		}
	})
}

// A logout in the background can end while a command is dialling.
func TestFreshRequestTakesNoConnectionFromAConcurrentOne(t *testing.T) {
	for _, offset := range []time.Duration{0, time.Second} {
		withSlowHandshakes(t, func(_ *providers.HTTP, send func(reuse.Policy) redfishbmc.Request) {
			send(reuse.Shared)
			var other sync.WaitGroup
			other.Go(func() { time.Sleep(offset); send(reuse.Shared) })
			time.Sleep(time.Millisecond)
			got := send(reuse.Fresh)
			other.Wait()
			if got.Reused {
				t.Errorf("another request after %s: got a reused connection, want a new one", offset)
			}
			if !send(reuse.Shared).Reused {
				t.Errorf("another request after %s: the next request got a new connection, want an open one", offset)
			}
		})
	}
}

func TestCloseDuringAFreshRequestClosesItsConnection(t *testing.T) {
	withSlowHandshakes(t, func(h *providers.HTTP, send func(reuse.Policy) redfishbmc.Request) {
		time.AfterFunc(time.Second, h.Close)
		send(reuse.Fresh)
		if send(reuse.Shared).Reused {
			t.Error("got a connection that outlasted Close, want a new one")
		}
	})
}

func TestFreshRequestOverHTTP2(t *testing.T) {
	var unparsed, dropped atomic.Int32
	var clients sync.Map
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 2 {
			unparsed.Add(1)
			onlyHTTP2(w, r)
			return
		}
		if _, reused := clients.LoadOrStore(r.RemoteAddr, true); reused {
			w.WriteHeader(http.StatusConflict)
		}
		if r.URL.Path == "/drop" {
			dropped.Add(1)
			panic(http.ErrAbortHandler)
		}
	}))
	srv.EnableHTTP2 = true
	srv.StartTLS()
	t.Cleanup(srv.Close)
	h := providers.NewHTTP(&tls.Config{InsecureSkipVerify: true}, 0, time.Now, nil)
	defer h.Close()
	post := func(p reuse.Policy, path string) (providers.Response, error) {
		return h.Do(reuse.With(t.Context(), p), providers.Request{Method: http.MethodPost, URL: srv.URL + path, Body: []byte("{}")})
	}
	for i, policy := range []reuse.Policy{reuse.Fresh, reuse.Shared, reuse.Fresh, reuse.Fresh, reuse.Shared} {
		a, err := post(policy, "/")
		if reused := a.Status == http.StatusConflict; err != nil || reused != (policy == reuse.Shared) {
			t.Errorf("request %d with policy %d: got %v, and reused a connection: %t", i, policy, err, reused)
		}
	}
	if _, err := post(reuse.Fresh, "/drop"); err == nil || dropped.Load() != 1 || unparsed.Load() != 1 {
		t.Errorf("got %v after %d dropped requests and %d with HTTP/1.1, want an error and 1 of each", err, dropped.Load(), unparsed.Load())
	}
}
