package web

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/cache"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/nodefence/nodefence/controller/metrics"
)

func TestAccessRules(t *testing.T) {
	const local, anywhere = "127.0.0.1:0", ":0"
	for _, c := range []struct {
		address     string
		anonymous   bool
		path, token string
		want        int
	}{
		{local, false, "/healthz", "", 200},
		{local, false, "/readyz", "", 200},
		{local, false, "/metrics", "", 200},
		{local, false, "/metrics", unknownToken, 200},
		{local, false, "/later", "", 401},
		{"[::1]:0", false, "/metrics", "", 200},
		{anywhere, false, "/healthz", "", 200},
		{anywhere, false, "/readyz", unknownToken, 200},
		{anywhere, false, "/metrics", "", 401},
		{anywhere, false, "/metrics", unknownToken, 401},
		{anywhere, false, "/metrics", otherToken, 403},
		{anywhere, false, "/metrics", readerToken, 200},
		{anywhere, false, "/later", readerToken, 403},
		{anywhere, false, "/metrics/", "", 401},
		{anywhere, false, "/healthz/../metrics", "", 401},
		{anywhere, false, "//metrics", "", 401},
		{anywhere, true, "/metrics", "", 200},
		{anywhere, true, "/later", "", 401},
		{anywhere, true, "/later", otherToken, 403},
	} {
		t.Run(fmt.Sprintf("%s anonymous %t %s %s", c.address, c.anonymous, c.path, c.token), func(t *testing.T) {
			s := serve(t, Options{Address: c.address, AnonymousMetrics: c.anonymous})
			if s.Encrypted() != (c.address == anywhere) {
				t.Errorf("got encrypted %t, want %t", s.Encrypted(), c.address == anywhere)
			}
			if got, body := s.request(t, http.MethodGet, c.path, c.token, nil); got != c.want {
				t.Errorf("status %d, want %d: %s", got, c.want, body)
			}
		})
	}
}

// misbehaviour lists faulty responses from an API server or a proxy in front of it.
var misbehaviour = map[string]func(w http.ResponseWriter, r *http.Request, kind, token string) bool{
	"hangs": func(_ http.ResponseWriter, r *http.Request, _, _ string) bool {
		<-r.Context().Done()
		return true
	},
	"hangs after the first response": func(_ http.ResponseWriter, r *http.Request, kind, _ string) bool {
		if kind == "subjectaccessreviews" {
			<-r.Context().Done()
		}
		return kind == "subjectaccessreviews"
	},
	"fails and repeats the token": func(w http.ResponseWriter, _ *http.Request, _, token string) bool {
		w.WriteHeader(http.StatusInternalServerError)
		writeJSON(w, metav1.Status{TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: "Failure", Message: "cannot review " + token, Reason: metav1.StatusReason(token), Code: 500})
		return true
	},
	"truncates the response": func(w http.ResponseWriter, _ *http.Request, _, token string) bool {
		w.Header().Set("Content-Length", "1000")
		fmt.Fprintf(w, `{"kind":"TokenReview","spec":{"token":%q},"status":{"authenticated":true`, token)
		return true
	},
	"returns garbage with the token": func(w http.ResponseWriter, _ *http.Request, _, token string) bool {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"kind":%q,"apiVersion":%q}`, token, token)
		return true
	},
	"authenticates without a user name": func(w http.ResponseWriter, _ *http.Request, _, _ string) bool {
		writeJSON(w, authenticationv1.TokenReview{Status: authenticationv1.TokenReviewStatus{Authenticated: true}})
		return true
	},
	"permits another user": func(w http.ResponseWriter, _ *http.Request, kind, _ string) bool {
		if kind == "subjectaccessreviews" {
			writeJSON(w, authorizationv1.SubjectAccessReview{
				Spec:   authorizationv1.SubjectAccessReviewSpec{User: "admin", NonResourceAttributes: &authorizationv1.NonResourceAttributes{Verb: "get", Path: "/metrics"}},
				Status: authorizationv1.SubjectAccessReviewStatus{Allowed: true},
			})
		}
		return kind == "subjectaccessreviews"
	},
	"permits another page": func(w http.ResponseWriter, _ *http.Request, kind, _ string) bool {
		if kind == "subjectaccessreviews" {
			writeJSON(w, authorizationv1.SubjectAccessReview{
				Spec:   authorizationv1.SubjectAccessReviewSpec{User: "reader", NonResourceAttributes: &authorizationv1.NonResourceAttributes{Verb: "get", Path: "/version"}},
				Status: authorizationv1.SubjectAccessReviewStatus{Allowed: true},
			})
		}
		return kind == "subjectaccessreviews"
	},
	"forbids the review": func(w http.ResponseWriter, _ *http.Request, _, _ string) bool {
		w.WriteHeader(http.StatusForbidden)
		writeJSON(w, metav1.Status{TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: "Failure", Reason: metav1.StatusReasonForbidden, Code: 403})
		return true
	},
}

// clientMetrics returns a registry with client-go's metrics, which can be registered only once per process.
var clientMetrics = sync.OnceValues(func() (*prometheus.Registry, error) {
	reg := prometheus.NewRegistry()
	return reg, metrics.RegisterClient(reg)
})

// TestReviewFailsClosed checks that access is denied if a review fails or is inconclusive, and that the token appears
// in no log, response or metric.
func TestReviewFailsClosed(t *testing.T) {
	reg, err := clientMetrics()
	if err != nil {
		t.Fatal(err)
	}
	for name, misbehave := range misbehaviour {
		t.Run(name, func(t *testing.T) {
			s := serve(t, Options{Address: ":0", Pages: promhttp.HandlerFor(reg, promhttp.HandlerOpts{})})
			hangs := strings.HasPrefix(name, "hangs")
			if hangs {
				reviewerOf(t, s).deadline = time.Second
			}
			var recovered atomic.Bool
			s.api.misbehave = func(w http.ResponseWriter, r *http.Request, kind, token string) bool {
				return !recovered.Load() && misbehave(w, r, kind, token)
			}
			status, body := s.request(t, http.MethodGet, "/metrics", readerToken, nil)
			if status != http.StatusServiceUnavailable || !hangs && s.api.reviews.Load() == 0 {
				t.Errorf("got status %d after %d reviews, want 503 after at least one: %s", status, s.api.reviews.Load(), body)
			}
			recovered.Store(true)
			reviewerOf(t, s).deadline = time.Minute
			status, metrics := s.request(t, http.MethodGet, "/metrics", readerToken, nil)
			if status != http.StatusOK || !strings.Contains(metrics, "rest_client_requests_total") {
				t.Errorf("after recovery: got status %d, want 200 with the client metrics: %s", status, metrics)
			}
			for where, text := range map[string]string{"the log": s.log(), "the response": body, "a metric": metrics} {
				if strings.Contains(text, readerToken) || text == "" {
					t.Errorf("%s is empty or contains the token: %q", where, text)
				}
			}
			if name == "forbids the review" && !strings.Contains(s.log(), "upgrade all of nodefence's manifests") {
				t.Errorf("the log does not say what to do: %s", s.log())
			}
		})
	}
}

func reviewerOf(t *testing.T, s *testSite) *reviewer {
	t.Helper()
	g, ok := s.handler.(*gate)
	if !ok {
		t.Fatalf("the handler is a %T, want a *Gate", s.handler)
	}
	return g.Reviewer
}

// A browser that shows the refusal must try again by itself, but only while the API server is unavailable.
func TestRefusalInAnOutageReloads(t *testing.T) {
	s := serve(t, Options{Address: ":0"})
	s.api.Close()
	for token, want := range map[string]string{readerToken: "5", "": ""} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/fleet", http.NoBody)
		r.SetBasicAuth("viewer", token)
		s.handler.ServeHTTP(w, r)
		if got := w.Header().Get("Refresh"); got != want {
			t.Errorf("status %d: got the Refresh header %q, want %q", w.Code, got, want)
		}
	}
}

func TestNoAPIServer(t *testing.T) {
	s := serve(t, Options{Address: ":0"})
	s.api.Close()
	if status, body := s.request(t, http.MethodGet, "/metrics", readerToken, nil); status != http.StatusServiceUnavailable || !strings.Contains(s.log(), "refused") {
		t.Errorf("got status %d, want 503 and the refusal logged: %s%s", status, body, s.log())
	}
	if status, _ := s.request(t, http.MethodGet, "/healthz", "", nil); status != http.StatusOK {
		t.Errorf("/healthz: got status %d, want 200", status)
	}
}

// TestPermitIsCached checks that a successful review is cached for permitTTL, and that a denial is not cached.
func TestPermitIsCached(t *testing.T) {
	s := serve(t, Options{Address: ":0"})
	clock := clocktesting.NewFakeClock(time.Now())
	reviewerOf(t, s).permits = cache.NewLRUExpireCacheWithClock(maxPermits, clock)
	expect := func(what string, status int, wantReviews int32) {
		t.Helper()
		before := s.api.reviews.Load()
		if got, _ := s.request(t, http.MethodGet, "/metrics", readerToken, nil); got != status {
			t.Errorf("%s: status %d, want %d", what, got, status)
		}
		if asked := s.api.reviews.Load() - before; asked != wantReviews {
			t.Errorf("%s: got %d reviews, want %d", what, asked, wantReviews)
		}
	}
	no := func(w http.ResponseWriter, _ *http.Request, _, _ string) bool {
		writeJSON(w, authenticationv1.TokenReview{})
		return true
	}
	s.api.misbehave = no
	expect("unknown token", 401, 1)
	s.api.misbehave = nil
	expect("valid token", 200, 2)
	s.api.misbehave = no
	clock.Step(permitTTL - time.Second)
	expect("revoked, but still cached", 200, 0)
	clock.Step(2 * time.Second)
	expect("revoked", 401, 1)
}

// TestReviewsAreRateLimited checks that many unknown tokens cause few reviews. The excess requests fail instead of waiting.
func TestReviewsAreRateLimited(t *testing.T) {
	s := serve(t, Options{Address: ":0"})
	begin := time.Now()
	statuses := map[int]int{}
	for i := range 100 {
		status, _ := s.request(t, http.MethodGet, "/metrics", fmt.Sprint(unknownToken, i), nil)
		statuses[status]++
	}
	most := reviewBurst + int(time.Since(begin).Seconds()*reviewsPerSecond) + 1
	if asked := int(s.api.reviews.Load()); asked > most || statuses[401] != asked || statuses[503] != 100-asked {
		t.Errorf("got %d reviews, want at most %d; got statuses %v, want 401 if reviewed and otherwise 503", asked, most, statuses)
	}
	if complaints := s.logs.FilterMessageSnippet("refused").Len(); complaints != 1 {
		t.Errorf("got %d log entries, want 1", complaints)
	}
}

func TestOnlyReadRequestsAreAccepted(t *testing.T) {
	s := serve(t, Options{Address: "127.0.0.1:0"})
	for _, path := range []string{"/healthz", "/metrics", "/later"} {
		if status, _ := s.request(t, http.MethodDelete, path, readerToken, nil); status != http.StatusMethodNotAllowed {
			t.Errorf("DELETE %s: got status %d, want 405", path, status)
		}
		if status, _ := s.request(t, http.MethodGet, path, readerToken, strings.NewReader("x")); status != http.StatusRequestEntityTooLarge {
			t.Errorf("GET %s with a body: got status %d, want 413", path, status)
		}
		if status, _ := s.request(t, http.MethodGet, path, readerToken, io.MultiReader(strings.NewReader("x"))); status != http.StatusRequestEntityTooLarge {
			t.Errorf("GET %s with a body of unknown length: got status %d, want 413", path, status)
		}
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url("/healthz"), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X", strings.Repeat("x", 32<<10))
	// The server may close the connection before the client has finished sending.
	if res, err := s.client.Do(req); err == nil {
		_ = res.Body.Close()
		if res.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("a header of 32 KiB: got status %d, want 431", res.StatusCode)
		}
	}
	if s.api.reviews.Load() != 0 {
		t.Error("an invalid request caused a review")
	}
}

// TestBrowsers checks that the site offers Basic authentication, and accepts the token as the password.
func TestBrowsers(t *testing.T) {
	s := serve(t, Options{Address: ":0"})
	get := func(password string) (status int, asked string) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url("/metrics"), http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		if password != "" {
			req.SetBasicAuth("anybody", password)
		}
		res, err := s.client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		return res.StatusCode, strings.Join(res.Header.Values("WWW-Authenticate"), "; ")
	}
	if status, asked := get(""); status != http.StatusUnauthorized || !strings.Contains(asked, "Bearer; Basic realm=") {
		t.Errorf("without a password: got status %d and the challenges %s, want 401 with Bearer and Basic", status, asked)
	}
	for password, want := range map[string]int{readerToken: http.StatusOK, otherToken: http.StatusForbidden, unknownToken: http.StatusUnauthorized} {
		if status, _ := get(password); status != want {
			t.Errorf("with %s as the password: status %d, want %d", password, status, want)
		}
	}
}

// TestLocalPages checks that only the paths in Options.Local are exempt from authentication, and only on a loopback
// address.
func TestLocalPages(t *testing.T) {
	for address, open := range map[string]int{"127.0.0.1:0": http.StatusOK, ":0": http.StatusUnauthorized} {
		s := serve(t, Options{Address: address, Local: []string{"/fleet", "/fleet/"}})
		for path, want := range map[string]int{"/fleet": open, "/fleet/cases/x": open, "/fleets": 401, "/": 401, "/metrics/fleet/": 401} {
			if status, _ := s.request(t, http.MethodGet, path, "", http.NoBody); status != want {
				t.Errorf("%s on %s: status %d, want %d", path, address, status, want)
			}
		}
	}
}

// TestHome checks that only the path / redirects without a token, and that its target still needs one.
func TestHome(t *testing.T) {
	s := serve(t, Options{Address: ":0", Home: "/fleet"})
	s.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	for path, want := range map[string]int{"/": http.StatusFound, "/fleet": 401, "//": 401, "/metrics": 401} {
		if status, _ := s.request(t, http.MethodGet, path, "", http.NoBody); status != want {
			t.Errorf("%s: status %d, want %d", path, status, want)
		}
	}
}

// TestDNSRebindingIsRefused checks that anonymous access requires a loopback Host header. Otherwise a website could resolve
// its own name to this machine, and read the pages through the user's browser.
func TestDNSRebindingIsRefused(t *testing.T) {
	s := serve(t, Options{Address: "127.0.0.1:0", Local: []string{"/fleet"}})
	for host, want := range map[string]int{
		"127.0.0.1": 200, "127.0.0.1:9469": 200, "[::1]:9469": 200, "[::1]": 200, "localhost:9469": 200,
		"mallory.example": 401, "mallory.example:9469": 401, "127.0.0.1.mallory.example": 401, "192.0.2.1:9469": 401,
	} {
		for _, path := range []string{"/fleet", "/metrics"} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url(path), http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			req.Host = host
			res, err := s.client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			_ = res.Body.Close()
			if res.StatusCode != want {
				t.Errorf("%s of %s: status %d, want %d", path, host, res.StatusCode, want)
			}
		}
	}
}
