package hosts_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
)

var (
	errServer   = &net.DNSError{Err: "server misbehaving", IsTemporary: true}
	errNotFound = &net.DNSError{Err: "no such host", IsNotFound: true}
)

func TestLookup(t *testing.T) {
	const a, b, failure = "192.0.2.1", "192.0.2.2", "DNS lookup failed"
	// step is one lookup, the server's response to it, and the expected result.
	type step struct {
		after, delay time.Duration
		address      string
		err          error
		unverified   bool
		want         string
	}
	for name, steps := range map[string][]step{
		"a new address applies immediately": {{address: b, want: b}, {err: errServer, want: b}},
		"a late response is kept":           {{address: b, delay: 5 * time.Second, want: a}, {after: time.Minute, err: errServer, want: b}},
		"an unverified caller waits":        {{address: b, delay: 5 * time.Second, unverified: true, want: b}},
		"an unverified caller fails":        {{err: errServer, unverified: true, want: failure}, {err: errServer, delay: 20 * time.Second, unverified: true, want: failure}},
		"a removed name is forgotten":       {{err: errNotFound, want: failure}, {err: errServer, want: failure}, {address: b, want: b}},
		"an older response is ignored":      {{address: a, delay: 5 * time.Second, want: a}, {err: errNotFound, want: failure}, {after: time.Minute, err: errServer, want: failure}},
		"addresses expire":                  {{after: 23 * time.Hour, err: errServer, want: a}, {after: 2 * time.Hour, err: errServer, want: failure}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				responses := make(chan step, 1)
				cache := hosts.NewCache(func(context.Context, string) ([]netip.Addr, error) {
					s := <-responses
					time.Sleep(s.delay)
					if s.err != nil {
						return nil, s.err
					}
					return []netip.Addr{netip.MustParseAddr(s.address)}, nil
				})
				for i, s := range append([]step{{address: a, want: a}}, steps...) {
					time.Sleep(s.after)
					responses <- s
					ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
					got := fmt.Sprint(cache.Lookup(hosts.ForCall(ctx, !s.unverified), "bmc.test"))
					cancel()
					if !strings.Contains(got, s.want) {
						t.Errorf("lookup %d: got %s, want %s", i, got, s.want)
					}
				}
				time.Sleep(time.Minute) // for the abandoned lookups
			})
		})
	}
}

func TestHTTPWithoutDNS(t *testing.T) {
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	defer secure.Close()
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	var down atomic.Bool
	defer func(c *hosts.Cache) { hosts.Default = c }(hosts.Default)
	hosts.Default = hosts.NewCache(func(context.Context, string) ([]netip.Addr, error) {
		if down.Load() {
			return nil, errServer
		}
		return []netip.Addr{netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.1")}, nil // The first refuses connections.
	})
	if err := hosts.Default.Refresh(t.Context(), "BMC.test"); err != nil {
		t.Fatal(err)
	}
	down.Store(true)
	for name, c := range map[string]struct {
		url            string
		trust          providers.TLS
		provesIdentity bool
		want           fencing.FailureKind
	}{
		"pinned certificate":  {url: secure.URL, trust: providers.TLS{Fingerprint: providers.FingerprintOf(secure.Certificate())}},
		"another certificate": {url: secure.URL, trust: providers.TLS{Fingerprint: strings.Repeat("0", 64)}, want: fencing.Untrusted},
		"proved identity":     {url: secure.URL, trust: providers.TLS{Insecure: true}, provesIdentity: true},
		"neither":             {url: secure.URL, trust: providers.TLS{Insecure: true}, want: fencing.Unreachable},
		"no TLS":              {url: plain.URL, want: fencing.Unreachable},
	} {
		cfg, err := c.trust.Config(providers.Pins{})
		if err != nil {
			t.Fatal(err)
		}
		client := providers.NewHTTP(cfg, 0, time.Now, nil)
		_, err = client.Do(hosts.ForCall(t.Context(), c.provesIdentity), providers.Request{Method: http.MethodGet, URL: strings.Replace(c.url, "127.0.0.1", "bmc.test", 1)})
		client.Close()
		got, text := fencing.NoFailure, ""
		if err != nil {
			got, text = providers.ExplainHTTP(err)
		}
		if got != c.want || got == fencing.Unreachable && !strings.Contains(text, "DNS lookup failed") {
			t.Errorf("%s: got %v (%s), want %v", name, got, text, c.want)
		}
	}
}
