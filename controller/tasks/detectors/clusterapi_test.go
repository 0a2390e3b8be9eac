package detectors

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/test/lab/memnet"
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
			synctest.Test(t, func(t *testing.T) {
				network := memnet.New()
				defer network.Close()
				listener := network.Listen("api.test:80")
				handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					w.Header().Set("Content-Type", "application/json")
					serve(w, r)
				})
				go func() { _ = http.Serve(listener, handler) }()
				m, err := NewManagement(&rest.Config{Host: "http://api.test", Transport: &http.Transport{DialContext: network.Dial}}, "fleet", "shop")
				if err != nil {
					t.Fatal(err)
				}
				b := &Tracker{Clock: clock.New(time.Now), Management: m}
				if all, err := b.readManagement(t.Context()); len(all) > 0 || err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %d remediations and error %v, want none and %q", len(all), err, want)
				}
			})
		})
	}
}
