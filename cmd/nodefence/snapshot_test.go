package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestStatusAsksForOpenCases, and shows them also where the API server cannot select them.
func TestStatusAsksForOpenCases(t *testing.T) {
	kubeconfig, _ := nightServer(t, true, make(chan any))
	cfg, err := restConfig(&access{kubeconfig: kubeconfig})
	if err != nil {
		t.Fatal(err)
	}
	api := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(cfg.Host, "http://")})
	for _, selects := range []bool{true, false} {
		for _, watch := range []bool{true, false} {
			t.Run(fmt.Sprint("selects ", selects, ", watch ", watch), func(t *testing.T) {
				var askedForAll atomic.Bool
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					switch {
					case !strings.HasSuffix(r.URL.Path, "/fencingcases"):
					case r.URL.Query().Get("fieldSelector") == "":
						askedForAll.Store(true)
					case !selects:
						http.Error(w, "field label not supported: status.state", http.StatusBadRequest)
						return
					}
					api.ServeHTTP(w, r)
				}))
				defer server.Close()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				out := &untilShown{text: "node-3  Suspected", stop: cancel}
				root := newRootCommand()
				root.SetArgs([]string{"status", fmt.Sprint("--watch=", watch), "--kubeconfig", kubeconfigFor(t, server.URL)})
				root.SetOut(out)
				if err := root.ExecuteContext(ctx); err != nil || !out.shown || askedForAll.Load() == selects {
					t.Errorf("%v; the open case is shown: %t; all cases were asked for: %t", err, out.shown, askedForAll.Load())
				}
			})
		}
	}
}

// untilShown stops a command that has written a text.
type untilShown struct {
	text  string
	stop  func()
	shown bool
}

func (u *untilShown) Write(p []byte) (int, error) {
	if strings.Contains(string(p), u.text) {
		u.shown = true
		u.stop()
	}
	return len(p), nil
}
