package notify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/nodefence/nodefence/providers"
)

// maxAnswer bounds an answer, in bytes: services say in some hundred what became of a message.
const maxAnswer = 64 << 10

// Bounded is a transport by which services on the internet are asked: through the proxy that
// the environment names, and with an end to each answer.
type Bounded struct {
	// Next makes the connections; nil for Go's own.
	Next http.RoundTripper
	// Most is how many bytes of an answer are read; zero for as many as a service needs to say
	// what became of a message.
	Most int64
}

// RoundTrip makes one request.
func (b Bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	next := b.Next
	if next == nil {
		next = http.DefaultTransport
	}
	r = r.Clone(r.Context())
	r.Header.Set("Accept-Encoding", "identity") // a small answer cannot unfold to a large one
	resp, err := next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, cmp.Or(b.Most, maxAnswer))
	return resp, nil
}

// mostPatience bounds what a service may ask for: one that asks for a day would keep people
// from what they must know.
const mostPatience = 5 * time.Minute

// outward follows no redirects: they would carry the message, and a token, to somebody else.
var outward = &http.Client{
	Transport:     Bounded{},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// ask sends a request with a JSON body, or with none, and reads what is answered. An answer whose body does
// not end is cut: its status says enough to most services.
func ask(ctx context.Context, method, to string, header http.Header, body any) (providers.Answer, error) {
	var content []byte
	if body != nil {
		var err error
		content, err = json.Marshal(body)
		if err != nil {
			return providers.Answer{}, fmt.Errorf("encode the message: %w", err)
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, to, bytes.NewReader(content))
	if err != nil {
		return providers.Answer{}, failure{text: "the URL is not valid; see docs/notifications.md for examples"}
	}
	for k, v := range header {
		req.Header[k] = v
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := outward.Do(req)
	if err != nil {
		return providers.Answer{}, explain(err)
	}
	defer func() { _ = resp.Body.Close() }()
	a := providers.Answer{Status: resp.StatusCode, Header: resp.Header}
	a.Body, _ = io.ReadAll(resp.Body) // cut where it does not end
	a.AnsweredAt = time.Now()
	return a, nil
}

// said is what a service answered, in words that hold no secret.
func said(a providers.Answer) string {
	return fmt.Sprintf("%d %s", a.Status, http.StatusText(a.Status))
}
