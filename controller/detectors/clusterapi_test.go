package detectors

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/controller/clock"
)

func TestBadResponsesFromManagementCluster(t *testing.T) {
	const begin = `{"apiVersion":"nodefence.io/v1alpha1","kind":"FencingRemediationList","items":[`
	for want, serve := range map[string]http.HandlerFunc{
		"deadline exceeded": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"too large": func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, begin, strings.Repeat(" ", maxResponseBytes), "]}")
		},
		"invalid character": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") },
		"unexpected EOF": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "1000")
			fmt.Fprint(w, begin)
		},
	} {
		t.Run(want, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				serve(w, r)
			}))
			defer server.Close()
			m, err := NewManagement(&rest.Config{Host: server.URL}, "fleet", "shop")
			if err != nil {
				t.Fatal(err)
			}
			b := &Book{Clock: clock.New(time.Now), Management: m}
			if all, err := b.readManagement(t.Context()); len(all) > 0 || err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %d remediations and error %v, want none and %q", len(all), err, want)
			}
		})
	}
}
