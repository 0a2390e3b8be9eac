package providers_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

func TestJSONClient(t *testing.T) {
	bodies := map[string]string{
		"/good": `{"a": 1}`, "/empty": "", "/half": `{"a": `, "/page": "<html>Log in</html>", "/long": `"` + strings.Repeat("x", 17<<20) + `"`,
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/away" {
			http.Redirect(w, r, "/good", http.StatusFound)
			return
		}
		_, _ = io.WriteString(w, bodies[r.URL.Path])
	}))
	defer s.Close()
	c := providers.NewJSONClient(nil)
	defer c.CloseIdleConnections()
	for call, want := range map[string]error{
		"GET /good": nil, "GET /away": nil, "POST /empty": nil, "GET /empty": providers.ErrNoJSON, "GET /half": providers.ErrNoJSON,
		"GET /page": providers.ErrNoJSON, "POST /page": providers.ErrNoJSON, "GET /long": providers.ErrBodyTooLong,
	} {
		method, path, _ := strings.Cut(call, " ")
		r, err := http.NewRequestWithContext(t.Context(), method, s.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := c.Do(r)
		if !errors.Is(err, want) || err != nil && want == nil {
			t.Errorf("%s: got %v, want %v", call, err, want)
		}
		if err != nil {
			if kind, _ := providers.ExplainHTTP(err); kind != fencing.Malformed {
				t.Errorf("%s: got failure %s, want Malformed", call, kind)
			}
			continue
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || path == "/good" && string(body) != bodies[path] || path == "/away" && resp.StatusCode != http.StatusFound {
			t.Errorf("%s: got %s %s, %v; want the server's response unchanged", call, resp.Status, body, err)
		}
	}
}

// The daemon disables keep-alives in the default transport. A cloud's readings must not each need a TLS handshake.
func TestJSONClientReusesConnections(t *testing.T) {
	before := http.DefaultTransport
	http.DefaultTransport = &http.Transport{DisableKeepAlives: true}
	defer func() { http.DefaultTransport = before }()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Close {
			t.Error("got a request with Connection: close, want a persistent connection")
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer s.Close()
	c := providers.NewJSONClient(nil)
	defer c.CloseIdleConnections()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
}
