package web

import (
	"net/http"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
)

// serveNamespaces serves a site with a page for each namespace.
func serveNamespaces(t *testing.T) *testSite {
	t.Helper()
	return serve(t, Options{Address: ":0", Namespace: func(path string) string {
		below, _ := strings.CutPrefix(path, "/namespaces/")
		name, _, _ := strings.Cut(below, "/")
		return name
	}})
}

// TestOwners checks that a namespace's page requires permission to list its pods; access to other pages is not enough.
// The denial does not reveal whether the namespace exists.
func TestOwners(t *testing.T) {
	s := serveNamespaces(t)
	refusals := map[string]bool{}
	for _, c := range []struct {
		path, token string
		want        int
	}{
		{"/namespaces/shop", ownerToken, 200}, {"/namespaces/shop/outages", ownerToken, 200}, {"/namespaces/bank", ownerToken, 403}, {"/namespaces/none", ownerToken, 403},
		{"/namespaces/shop/../bank", ownerToken, 200}, // Both the review and the pages treat this path as shop's.
		{"/metrics", ownerToken, 403}, {"/namespaces/shop", readerToken, 403}, {"/namespaces/shop", unknownToken, 401}, {"/namespaces/shop", "", 401},
	} {
		status, body := s.request(t, http.MethodGet, c.path, c.token, nil)
		if status != c.want {
			t.Errorf("%s with %q: status %d, want %d", c.path, c.token, status, c.want)
		}
		if status == http.StatusForbidden {
			refusals[body] = true
		}
	}
	if len(refusals) != 1 {
		t.Errorf("got the denials %v, want them identical", refusals)
	}
}

// TestMismatchedReviewIsRejected checks that a review is rejected if its response permits something other than what was
// requested.
func TestMismatchedReviewIsRejected(t *testing.T) {
	for name, spec := range map[string]authorizationv1.SubjectAccessReviewSpec{
		"another namespace": {User: "owner", ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "list", Version: "v1", Resource: "pods", Namespace: "bank"}},
		"another verb":      {User: "owner", ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "create", Version: "v1", Resource: "pods", Namespace: "shop"}},
		"a page":            {User: "owner", NonResourceAttributes: &authorizationv1.NonResourceAttributes{Verb: "get", Path: "/namespaces/shop"}},
		"another user":      {User: "admin", ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "list", Version: "v1", Resource: "pods", Namespace: "shop"}},
		"nothing":           {User: "owner"},
	} {
		s := serveNamespaces(t)
		s.api.misbehave = func(w http.ResponseWriter, _ *http.Request, kind, _ string) bool {
			if kind == "subjectaccessreviews" {
				writeJSON(w, authorizationv1.SubjectAccessReview{Spec: spec, Status: authorizationv1.SubjectAccessReviewStatus{Allowed: true}})
			}
			return kind == "subjectaccessreviews"
		}
		if status, _ := s.request(t, http.MethodGet, "/namespaces/shop", ownerToken, nil); status != http.StatusServiceUnavailable {
			t.Errorf("%s: got status %d, want 503", name, status)
		}
	}
}

// TestPermitIsForOneNamespace checks that a cached permit for one namespace does not apply to another.
func TestPermitIsForOneNamespace(t *testing.T) {
	s := serveNamespaces(t)
	for _, c := range []struct {
		path        string
		wantReviews int32
	}{{"/namespaces/shop", 2}, {"/namespaces/shop/outages", 0}, {"/namespaces/bank", 2}} {
		before := s.api.reviews.Load()
		s.request(t, http.MethodGet, c.path, ownerToken, nil)
		if asked := s.api.reviews.Load() - before; asked != c.wantReviews {
			t.Errorf("%s: got %d reviews, want %d", c.path, asked, c.wantReviews)
		}
	}
}

// TestRefuseWritesEachDenial checks that a denied request goes to Options.Refuse, and never to the pages.
func TestRefuseWritesEachDenial(t *testing.T) {
	s := serve(t, Options{Address: ":0", Refuse: func(w http.ResponseWriter, _ *http.Request, status int, why string) {
		http.Error(w, "refused: "+why, status)
	}})
	for token, want := range map[string]int{readerToken: http.StatusOK, ownerToken: http.StatusForbidden, unknownToken: http.StatusUnauthorized} {
		if status, body := s.request(t, http.MethodGet, "/metrics", token, nil); status != want || strings.HasPrefix(body, "refused: ") != (want != http.StatusOK) {
			t.Errorf("%q: got status %d and %q, want %d", token, status, body, want)
		}
	}
}

// A permit for another path, or another user's, must not open the files.
func TestFilesNeedAPermitForAPage(t *testing.T) {
	s := serve(t, Options{Address: ":0", Home: "/fleet", Files: []string{"/fleet/refresh.js"}})
	s.request(t, http.MethodGet, "/metrics", readerToken, nil)
	for token, want := range map[string]int{readerToken: 403, unknownToken: 401, "": 401} {
		if status, _ := s.request(t, http.MethodGet, "/fleet/refresh.js", token, nil); status != want {
			t.Errorf("with %q: got status %d, want %d", token, status, want)
		}
	}
}
