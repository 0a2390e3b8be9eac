package sender

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/nodefence/nodefence/providers"
)

const (
	// maxResponse bounds a response, in bytes. Services need a few hundred.
	maxResponse = 64 << 10
	// MaxRetryAfter bounds the delay that a service may request, so that it cannot suppress alerts for long.
	MaxRetryAfter = 5 * time.Minute
)

// Bounded is an HTTP transport that limits the size of each response, and keeps no connection.
type Bounded struct {
	// Next makes the requests. The default is http.DefaultTransport, which uses the environment's proxy.
	Next http.RoundTripper
	// MaxBytes is the maximum size of a response body in bytes. The default is 64 KiB.
	MaxBytes int64
}

// RoundTrip implements http.RoundTripper.
func (b Bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Accept-Encoding", "identity") // A small response must not expand to a large one.
	// Messages are rare, and a kept HTTP/2 connection that was silently dropped would swallow them for 15 minutes.
	r.Close = true
	resp, err := cmp.Or(b.Next, http.DefaultTransport).RoundTrip(r)
	if err != nil {
		return nil, err
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, cmp.Or(b.MaxBytes, maxResponse))
	return resp, nil
}

// Do makes one request. It follows no redirect, which would send the message and a token elsewhere.
// A 2xx response with an incomplete or oversized body is an error.
func Do(ctx context.Context, b Bounded, r providers.Request) (providers.Response, error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, r.URL, bytes.NewReader(r.Body))
	if err != nil {
		return providers.Response{}, ErrURL
	}
	maps.Copy(req.Header, r.Header)
	resp, err := b.RoundTrip(req)
	if err != nil {
		return providers.Response{}, err
	}
	defer resp.Body.Close()
	a := providers.Response{Status: resp.StatusCode, Header: resp.Header}
	if a.Body, err = io.ReadAll(resp.Body); err != nil && a.Status/100 == 2 {
		return a, cmp.Or[error](ctx.Err(), ErrUnconfirmed)
	}
	return a, nil
}

// JSON sends body as JSON, unless it is nil, and checks the response with [StatusError].
func JSON(ctx context.Context, method, url, authorization string, body any, final ...int) (a providers.Response, err error) {
	r := providers.Request{Method: method, URL: url, Header: http.Header{"Content-Type": {"application/json"}}}
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	if body != nil {
		if r.Body, err = json.Marshal(body); err != nil {
			return a, fmt.Errorf("encode the message: %w", err)
		}
	}
	if a, err = Do(ctx, Bounded{}, r); err != nil {
		return a, Redact(err)
	}
	return a, StatusError(a, time.Now(), final...)
}

// PostFunc posts a body with a channel's own TLS settings, and checks the response with [StatusError].
type PostFunc func(ctx context.Context, url string, header http.Header, body []byte) (providers.Response, error)

// BasicAuth returns the value of an Authorization header for basic authentication.
func BasicAuth(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// Status describes a response without its body, which may quote a secret.
func Status(a providers.Response) string {
	return fmt.Sprintf("%d %s", a.Status, http.StatusText(a.Status))
}

// CodeError checks a JSON response that reports errors in a numeric field, where zero means success.
func CodeError(a providers.Response, field string) error {
	var fields map[string]any
	_ = json.Unmarshal(a.Body, &fields) // Invalid JSON leaves the field unset.
	switch code, ok := fields[field].(float64); {
	case !ok:
		return ErrUnconfirmed
	case code != 0:
		return Failure{Text: fmt.Sprintf("the service returned a success status but reported an error (%s %.0f)", field, code)}
	}
	return nil
}
