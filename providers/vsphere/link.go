package vsphere

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/soap"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
)

// maxBody bounds one response. A machine and its host take about 3 kB.
const maxBody = 8 << 20

// link is one account's connection to one vCenter. It is safe for concurrent use.
type link struct {
	client        *vim25.Client
	soapTransport *soapTransport
	now           func() time.Time
	secret        string
	// key is the session's ID.
	key string
	// legacy is set once vCenter has rejected pFailover as an unknown property.
	legacy    atomic.Bool
	lastHosts *lastHosts
}

// dial prepares a link. It sends nothing.
func dial(who access, t providers.TLS, with hosts.DialFunc, now func() time.Time) (*link, error) {
	cfg, err := t.Config(who.pins)
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "tls: %v", err)
	}
	w := &soapTransport{now: now, transport: &http.Transport{
		DialContext:            with.Dialer(hosts.Verifies(cfg)),
		TLSClientConfig:        cfg,
		DisableCompression:     true, // prevents decompression bombs
		MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConnsPerHost:    maxSearches,
		IdleConnTimeout:        30 * time.Second,
	}}
	c := soap.NewClient(&url.URL{Scheme: "https", Host: who.host, Path: vim25.Path}, false)
	// Unlike govmomi's, this transport honours the context while dialing, ignores proxy variables
	// and uses only the provider's TLS settings.
	c.Transport = w
	// A redirected login would leak the password.
	c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c.UserAgent = "nodefence"
	return &link{client: &vim25.Client{Client: c, RoundTripper: c}, soapTransport: w, now: now, secret: who.creds.Password}, nil
}

// trustedUntil returns when vCenter's verified certificate chain expires.
func (l *link) trustedUntil() time.Time { return providers.TrustedUntil(l.soapTransport.tls.Load()) }

// do makes one call, and converts an error or a panic to a Problem.
func (l *link) do(ctx context.Context, what string, call func(context.Context) error) (err error) {
	defer func() {
		// govmomi decodes by reflection into types that the server names.
		if p := recover(); p != nil {
			err = providers.Problemf(fencing.Malformed, "%s: the response is incomplete or has an unexpected format: %s", what, providers.WithoutSecrets(fmt.Sprint(p), l.secret))
		}
	}()
	err = call(ctx)
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err() // a response cut off by the deadline would look malformed
	}
	return explain(what, err, l.secret)
}

// query is do for a call that changes nothing, and may therefore be repeated.
func (l *link) query(ctx context.Context, what string, call func(context.Context) error) error {
	return l.do(context.WithValue(ctx, repeatable{}, true), what, call)
}

// soapTransport carries govmomi's requests.
type soapTransport struct {
	now       func() time.Time
	transport *http.Transport
	tls       atomic.Pointer[tls.ConnectionState]
}

// repeatable is a context key that lets net/http resend a request if the server has closed an idle
// connection. Queries set it; commands and logins must not.
type repeatable struct{}

// RoundTrip sends one request and bounds the response.
func (t *soapTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		return t.transport.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	_ = r.Body.Close()
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.ContentLength = int64(len(body))
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	r.Body, _ = r.GetBody()
	if r.Context().Value(repeatable{}) != nil {
		// A nil value marks the request as idempotent without sending the header (see
		// http.Transport).
		r.Header["Idempotency-Key"] = nil
	}
	resp, err := t.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	t.tls.Store(resp.TLS)
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusInternalServerError { // SOAP uses only these two
		_ = resp.Body.Close()
		return nil, &statusError{resp.StatusCode, resp.Header.Get("Location"), providers.RetryAfter(resp.Header, t.now())}
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	return resp, nil
}

// CloseIdleConnections is called through http.Client.
func (t *soapTransport) CloseIdleConnections() { t.transport.CloseIdleConnections() }
