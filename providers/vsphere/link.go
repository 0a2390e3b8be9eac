package vsphere

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/soap"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// maxBody bounds one answer: what is asked of a machine and its host has some 3 kB.
const maxBody = 8 << 20

// link is a connection to one vCenter with one account. It may be used by many at once.
type link struct {
	client        *vim25.Client
	soapTransport *soapTransport
	now           func() time.Time
	secret        string
	// key names the session.
	key string
	// older: this vCenter does not know all properties.
	legacy atomic.Bool
	ran    *lastHosts
}

// dial prepares a link. It sends nothing.
func dial(who access, t providers.TLS, now func() time.Time) (*link, error) {
	cfg, err := t.Config(providers.Machine{Fingerprint: who.fingerprint})
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "tls: %v", err)
	}
	w := &soapTransport{now: now, transport: &http.Transport{
		DialContext:            (&net.Dialer{}).DialContext,
		TLSClientConfig:        cfg,
		DisableCompression:     true, // a small body cannot unfold to a large one
		MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConnsPerHost:    maxSearches,
		IdleConnTimeout:        30 * time.Second,
	}}
	c := soap.NewClient(&url.URL{Scheme: "https", Host: who.host, Path: vim25.Path}, false)
	// Ours honours the context also while it connects, knows no proxy of the environment,
	// and trusts by the rules of package providers alone.
	c.Transport = w
	// A redirected log-in would carry the password elsewhere.
	c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c.UserAgent = "nodefence"
	return &link{client: &vim25.Client{Client: c, RoundTripper: c}, soapTransport: w, now: now, secret: who.creds.Password}, nil
}

// trustedUntil is when the first certificate expires that the trust in vCenter rests on.
func (l *link) trustedUntil() time.Time { return providers.TrustedUntil(l.soapTransport.tls.Load()) }

// do makes one call, and explains what went wrong.
func (l *link) do(ctx context.Context, what string, call func(context.Context) error) (err error) {
	defer func() {
		// govmomi decodes by reflection what the other end says that it is.
		if p := recover(); p != nil {
			err = providers.Problemf(fencing.Malformed, "%s: the response is incomplete or has an unexpected format: %s", what, providers.WithoutSecrets(fmt.Sprint(p), l.secret))
		}
	}()
	err = call(ctx)
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err() // what the deadline cuts off looks like half an answer
	}
	return explain(what, err, l.secret)
}

// wire carries govmomi's requests.
type soapTransport struct {
	now       func() time.Time
	transport *http.Transport
	tls       atomic.Pointer[tls.ConnectionState]
}

// repeatable marks the context of a call that may be sent a second time when the server
// closed the connection just before it: a reading must not fail for that, and a command or
// a log-in must not be sent twice.
type repeatable struct{}

// RoundTrip sends one request, and bounds the answer.
func (w *soapTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		return w.transport.RoundTrip(r)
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
		// Without a value it is not sent, and tells net/http that it may (http.Transport).
		r.Header["Idempotency-Key"] = nil
	}
	resp, err := w.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	w.tls.Store(resp.TLS)
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusInternalServerError { // as SOAP has them
		_ = resp.Body.Close()
		return nil, &statusError{resp.StatusCode, resp.Header.Get("Location"), providers.RetryAfter(resp.Header, w.now())}
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxBody)
	return resp, nil
}

// CloseIdleConnections is called through http.Client.
func (w *soapTransport) CloseIdleConnections() { w.transport.CloseIdleConnections() }
