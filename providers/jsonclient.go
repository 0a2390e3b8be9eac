package providers

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// ErrNoJSON is the cause when something other than the API answers, or when an answer ends
// half-way. SDKs take some of that for an answer that says nothing.
var ErrNoJSON = errors.New("the response is not JSON: it is truncated, or came from a proxy instead of the API")

// maxJSON bounds one answer of a cloud. A list of many machines has some megabytes.
const maxJSON = 16 << 20

// NewJSONClient makes an HTTP client for the SDK of a cloud whose API speaks JSON: answers are
// whole and of bounded size, and redirects, which could take credentials elsewhere, are not
// followed. It uses the proxy of the environment, as the SDKs do.
func NewJSONClient(cfg *tls.Config) *http.Client {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig = cfg
	return &http.Client{
		Transport:     wholeJSON{t},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

type wholeJSON struct{ *http.Transport }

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
