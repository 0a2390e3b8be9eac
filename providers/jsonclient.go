package providers

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/nodefence/nodefence/providers/hosts"
	"github.com/nodefence/nodefence/providers/internal/keepalive"
)

// ErrNoJSON is the cause when a response is truncated or does not come from the API. SDKs treat
// some such responses as empty results.
var ErrNoJSON = errors.New("the response is not JSON: it is truncated, or came from a proxy instead of the API")

// maxJSON bounds a cloud API's response. A long list of machines has a few megabytes.
const maxJSON = 16 << 20

// NewJSONClient returns an HTTP client for the SDK of a JSON API. Responses are complete and
// bounded in size. Redirects are not followed, because they could leak credentials. Like the SDKs,
// it uses the proxy from the environment.
func NewJSONClient(cfg *tls.Config) *http.Client {
	t := keepalive.Configure(http.DefaultTransport.(*http.Transport).Clone())
	t.DisableKeepAlives = false // The daemon disables them only for notifications.
	t.TLSClientConfig = cfg
	t.DialContext = hosts.Dialer(hosts.Verifies(cfg))
	return &http.Client{
		Transport:     wholeJSON{t},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

type wholeJSON struct{ *http.Transport }

// Unwrap returns the underlying transport.
func (w wholeJSON) Unwrap() *http.Transport { return w.Transport }

// RoundTrip sends one request.
func (w wholeJSON) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := w.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxJSON+1))
	switch {
	case err != nil:
		return nil, err
	case len(body) > maxJSON:
		return nil, fmt.Errorf("%w: more than %d bytes", ErrBodyTooLong, maxJSON)
	case resp.StatusCode == http.StatusOK && (r.Method == http.MethodGet || len(body) > 0) && !json.Valid(body):
		return nil, ErrNoJSON
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}
