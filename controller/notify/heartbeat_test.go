package notify_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/notify"
)

func TestHeartbeatLogsFailuresWithoutItsURL(t *testing.T) {
	for name, c := range map[string]struct {
		serve   http.HandlerFunc
		wantLog string
	}{
		"accepted":      {func(http.ResponseWriter, *http.Request) {}, ""},
		"unknown check": {func(w http.ResponseWriter, r *http.Request) { http.Error(w, r.URL.String(), http.StatusNotFound) }, "404"},
		"redirected":    {func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/hidden/", http.StatusFound) }, "302"},
		"aborted":       {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "failed to send the heartbeat"},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				requests.Add(1)
				if _, password, _ := r.BasicAuth(); r.Method != http.MethodGet || r.URL.String() != "/hidden?create=1" || password != "hidden" {
					t.Errorf("got %s %s with the password %q, want a GET of the configured URL", r.Method, r.URL, password)
				}
				c.serve(w, r)
			}))
			defer service.Close()
			file := secretFile(t, strings.Replace(service.URL, "//", "//user:hidden@", 1)+"/hidden?create=1\n")
			n := start(t, "- {name: unused, kind: Webhook, url: '"+service.URL+"'}\n", func(s *notify.Settings) {
				s.Patience = time.Minute
				s.Heartbeat = func() config.Heartbeat { return config.Heartbeat{From: config.CredentialSource{File: file}} }
			})
			n.SendHeartbeat(t.Context())
			log := n.diagnostics()
			if requests.Load() != 1 || (log == "") != (c.wantLog == "") || !strings.Contains(log, c.wantLog) || strings.Contains(log, "hidden") || strings.Contains(log, "127.0.0.1") {
				t.Errorf("got %d requests and the log %q, want 1, and %q without the URL", requests.Load(), log, c.wantLog)
			}
		})
	}
}
