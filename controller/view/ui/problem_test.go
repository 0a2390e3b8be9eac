package ui

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

// TestRefusal checks that a refusal helps its viewer, and needs no file that would be refused too.
func TestRefusal(t *testing.T) {
	for _, tt := range []struct {
		path   string
		status int
		want   string
	}{
		{"/namespaces/shpo", http.StatusForbidden, "Check the spelling of the address, especially of the namespace <strong>shpo</strong>"},
		{"/nodes/node-1", http.StatusForbidden, `<a href="/fleet">`},
		{"/fleet", http.StatusForbidden, "/namespaces/NAME"},
		{"/fleet", http.StatusUnauthorized, "Reload the page to sign in"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, tt.path, http.NoBody)
		r.Header.Set("Accept", "text/html")
		Refuse(w, r, tt.status, "access is denied")
		body := w.Body.String()
		contains(t, body, tt.want)
		if found := regexp.MustCompile(`<link|<script|href="/fleet/|href="/namespaces`).FindString(body); found != "" {
			t.Errorf("%s: %q leads to another refusal", tt.path, found)
		}
		_, css, _ := strings.Cut(body, "<style>")
		css, _, _ = strings.Cut(css, "</style>")
		sum := sha256.Sum256([]byte(css))
		if policy := w.Header().Get("Content-Security-Policy"); css == "" || !strings.Contains(policy, base64.StdEncoding.EncodeToString(sum[:])) {
			t.Errorf("%s: the policy %q does not permit the page's %d bytes of style", tt.path, policy, len(css))
		}
	}
}
