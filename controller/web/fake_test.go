package web

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/rest"
)

// The test tokens, and their permissions in the fake API server.
const (
	readerToken  = "token-of-a-reader"   // may get /metrics
	ownerToken   = "token-of-an-owner"   // may list pods in the namespace shop
	otherToken   = "token-of-another"    // may do nothing
	unknownToken = "token-of-a-stranger" // fails authentication
)

// apiServer is a fake API server for TokenReviews and SubjectAccessReviews.
type apiServer struct {
	*httptest.Server
	// misbehave can replace the response. It reports whether it did.
	misbehave func(w http.ResponseWriter, r *http.Request, kind, token string) bool
	reviews   atomic.Int32
	token     atomic.Value
}

func newAPIServer(t *testing.T) *apiServer {
	a := &apiServer{}
	a.Server = httptest.NewServer(a)
	t.Cleanup(a.Close)
	return a
}

func (a *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.reviews.Add(1)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	var answer any
	kind := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:]
	switch kind {
	case "tokenreviews":
		var review authenticationv1.TokenReview
		err = json.Unmarshal(body, &review)
		a.token.Store(review.Spec.Token)
		if name, ok := map[string]string{readerToken: "reader", ownerToken: "owner", otherToken: "other"}[review.Spec.Token]; ok {
			review.Status = authenticationv1.TokenReviewStatus{Authenticated: true, User: authenticationv1.UserInfo{Username: name, Groups: []string{"system:authenticated"}}}
		}
		answer = review
	case "subjectaccessreviews":
		var review authorizationv1.SubjectAccessReview
		err = json.Unmarshal(body, &review)
		page := review.Spec.NonResourceAttributes
		pods := review.Spec.ResourceAttributes
		review.Status.Allowed = review.Spec.User == "reader" && page != nil && *page == authorizationv1.NonResourceAttributes{Verb: "get", Path: "/metrics"} ||
			review.Spec.User == "owner" && pods != nil && *pods == authorizationv1.ResourceAttributes{Verb: "list", Version: "v1", Resource: "pods", Namespace: "shop"}
		answer = review
	default:
		err = errors.New("unexpected request for " + r.URL.Path)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	token, _ := a.token.Load().(string)
	if a.misbehave != nil && a.misbehave(w, r, kind, token) {
		return
	}
	writeJSON(w, answer)
}

func writeJSON(w http.ResponseWriter, answer any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // The client may have disconnected.
}

// testSite is a site under test.
type testSite struct {
	*Site
	api    *apiServer
	client *http.Client
	logs   *observer.ObservedLogs
	stop   func() error
}

// serve serves a site until the test ends.
func serve(t *testing.T, o Options) *testSite {
	t.Helper()
	s := &testSite{api: newAPIServer(t)}
	var core zapcore.Core
	core, s.logs = observer.New(zap.DebugLevel)
	o.Log, o.Cluster = zap.New(core), &rest.Config{Host: s.api.URL}
	if o.Pages == nil {
		o.Pages = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprintln(w, "page", r.URL.Path) })
	}
	var err error
	if s.Site, err = Listen(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if g, ok := s.handler.(*gate); ok && g.Reviewer != nil {
		g.Reviewer.deadline = time.Minute
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // the certificate verifies nothing
	s.client = &http.Client{Transport: transport, Timeout: time.Minute}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx) }()
	s.stop = func() error {
		cancel()
		err := <-ended
		ended <- nil // for the clean-up
		return err
	}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		if err := s.stop(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// at returns the site's address on the loopback interface, whichever address it listens on.
func (s *testSite) at() string {
	host, port, _ := net.SplitHostPort(s.Addr().String())
	if net.ParseIP(host).IsLoopback() {
		return s.Addr().String()
	}
	return "127.0.0.1:" + port
}

func (s *testSite) url(path string) string {
	if s.Encrypted() {
		return "https://" + s.at() + path
	}
	return "http://" + s.at() + path
}

// request sends a request and returns the status and the body.
func (s *testSite) request(t *testing.T, method, path, token string, body io.Reader) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.url(path), body)
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := s.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(text)
}

// log returns everything that was logged, at any level.
func (s *testSite) log() string {
	var b strings.Builder
	for _, e := range s.logs.All() {
		fmt.Fprintln(&b, e.Level, e.Message, e.ContextMap())
	}
	return b.String()
}
