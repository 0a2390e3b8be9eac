package shoutrrr

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/providers"
)

// transport makes the library's requests for one attempt.
type transport struct {
	do func(providers.Request) (providers.Response, error)
	// authorize, if set, adds the credentials that the library does not have.
	authorize func(*http.Request)
	// failure is the error of the last request. The library's errors omit Retry-After, and some omit the status.
	failure error
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	content := cmp.Or[io.ReadCloser](r.Body, http.NoBody)
	defer content.Close()
	body, err := io.ReadAll(content)
	if err != nil {
		return nil, err
	}
	sent := r.Clone(r.Context())
	if t.authorize != nil {
		t.authorize(sent)
	}
	response, err := t.do(providers.Request{Method: sent.Method, URL: sent.URL.String(), Header: sent.Header, Body: body})
	if t.failure = err; err != nil {
		return nil, err
	}
	t.failure = sender.StatusError(response, time.Now())
	return &http.Response{Status: sender.Status(response), StatusCode: response.Status, Header: response.Header, Body: io.NopCloser(bytes.NewReader(response.Body)), Request: r}, nil
}

// connect applies the attempt's deadline, the size limit and the proxy to a service that has its own HTTP client.
// The others use http.DefaultClient, which notify.BoundDefaultClient limits, and leave the returned transport unused.
func (s Sender) connect(ctx context.Context, service types.Service) *transport {
	t := &transport{do: func(r providers.Request) (providers.Response, error) { return sender.Do(ctx, sender.Bounded{}, r) }}
	var c *http.Client
	switch v := service.(type) {
	case *mattermost.Service:
		c = v.GetHTTPClient()
	case *gotify.Service:
		c = v.GetHTTPClient()
		t.authorize = prepareGotify(v)
	case *rocketchat.Service:
		c = v.Client
	case *pushover.Service:
		c = v.Client
	case *ntfy.Service:
		trust := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: v.Config.DisableTLSVerification} //nolint:gosec // The URL asks for it.
		c = &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}
		v.SetHTTPClient(c)
	default:
		return t
	}
	if own, ok := c.Transport.(*http.Transport); ok { // It ignores the proxy, so only its TLS settings are kept.
		t.do = func(r providers.Request) (providers.Response, error) { return s.Do(ctx, own.TLSClientConfig, r) }
	}
	c.Transport, c.Timeout = t, 0
	return t
}
