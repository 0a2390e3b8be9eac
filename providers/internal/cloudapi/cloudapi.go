// Package cloudapi contains the code that the cloud drivers share around their vendors' SDKs.
package cloudapi

import (
	"context"
	"crypto/tls"
	"net/http"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
	"github.com/nodefence/nodefence/providers/internal/keepalive"
)

// maxBody bounds one response. A page of a list has up to 500 machines of a few kilobytes each.
const maxBody = 16 << 20

// NewTransport returns a transport that uses the proxy from the environment.
func NewTransport(cfg *tls.Config, dial hosts.DialFunc) *http.Transport {
	return keepalive.Configure(&http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg, ForceAttemptHTTP2: true, DialContext: dial.Dialer(hosts.Verifies(cfg)),
		MaxIdleConnsPerHost: 8, MaxResponseHeaderBytes: 64 << 10,
		DisableCompression: true, // prevents decompression bombs
	})
}

// NewJSONClient is like providers.NewJSONClient, but connects with dial.
func NewJSONClient(cfg *tls.Config, dial hosts.DialFunc) *http.Client {
	c := providers.NewJSONClient(cfg)
	c.Transport.(interface{ Unwrap() *http.Transport }).Unwrap().DialContext = dial.Dialer(hosts.Verifies(cfg))
	return c
}

// Stamper sends the requests of one call. It stores when the latest was sent, and bounds the response.
type Stamper struct {
	Send   func(*http.Request) (*http.Response, error)
	Now    func() time.Time
	SentAt *time.Time
}

// Do sends one request.
func (s Stamper) Do(r *http.Request) (*http.Response, error) {
	*s.SentAt = s.Now()
	resp, err := s.Send(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	}
	return resp, err
}

// RoundTrip implements http.RoundTripper.
func (s Stamper) RoundTrip(r *http.Request) (*http.Response, error) { return s.Do(r) }

// Client returns a client that sends through s and does not follow redirects.
func (s Stamper) Client() *http.Client {
	return &http.Client{Transport: s, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// Unbatched returns a replacement for b.Get that shares no call, as providers.Switch requires.
func Unbatched[G, K comparable, V any](b *providers.Batch[G, K, V]) func(context.Context, G, K) (V, error) {
	return func(ctx context.Context, group G, key K) (V, error) {
		found, err := b.Call(ctx, group, []K{key})
		v, ok := found[key]
		if err == nil && !ok {
			err = providers.ErrNoAnswer
		}
		return v, err
	}
}

// TransportProblem converts the error of a request that got no valid response. The result contains none of the secrets.
func TransportProblem(op string, err error, secrets ...string) *providers.Problem {
	kind, text := providers.ExplainHTTP(err)
	return providers.Problemf(kind, "%s: %s", op, providers.WithoutSecrets(text, secrets...)).CausedBy(err)
}
