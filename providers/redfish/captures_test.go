package redfish_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/capture"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// TestCaptures replays the responses of real BMCs, and checks each capture's expected result and that no session
// is left open. CONTRIBUTING.md explains how to add a capture.
func TestCaptures(t *testing.T) {
	providertest.Captures(t, "redfish", redfish.New, func(t *testing.T, p capture.Played) {
		opened, closed := 0, 0 // a redirected login opens no session
		for _, request := range p.Asked {
			switch strings.TrimSuffix(request, "/") {
			case "POST /redfish/v1/SessionService/Sessions":
				opened++
			case "DELETE /redfish/v1/SessionService/Sessions/1":
				closed++
			}
		}
		hasSessions := !strings.HasSuffix(t.Name(), "/no-session-service")
		if opened == 0 || hasSessions && !p.Reading.Failed() && closed == 0 {
			t.Errorf("got requests %q, want a login, and a logout unless the reading failed", p.Asked)
		}
	})
}

// TestSessionsThatCannotBeClosed checks that the driver stops logging in after a session that it cannot close.
// Otherwise each reading would leak a session until the BMC rejects all clients.
func TestSessionsThatCannotBeClosed(t *testing.T) {
	logIns := 0
	srv := fasttls.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			logIns++
			w.Header().Set("X-Auth-Token", "t")
			w.WriteHeader(http.StatusCreated)
			return
		}
		_, _ = io.WriteString(w, `{"@odata.id":"/redfish/v1/","@odata.type":"#ServiceRoot.v1_11_0.ServiceRoot"}`)
	}))
	t.Cleanup(srv.Close)
	var passed time.Duration
	d := newFrom(t, providers.Settings{Name: "x", TLS: providers.TLS{Insecure: true}, Now: func() time.Time { return time.Now().Add(passed) }})
	m := providers.Machine{Node: "node-1", Address: srv.URL, Credentials: providers.Credentials{Username: "fencer", Password: password}}
	for range 3 {
		if r := d.Read(t.Context(), m); !strings.Contains(r.Failure.Message, "set basicAuth") {
			t.Errorf("got %v (%s), want the advice to set basicAuth", r.Failure.Kind, r.Failure.Message)
		}
	}
	if logIns != 1 {
		t.Errorf("got %d logins, want 1", logIns)
	}
	passed = 2 * time.Hour // the session has expired, and the firmware may have changed
	if d.Read(t.Context(), m); logIns != 2 {
		t.Errorf("got %d logins after 2 hours, want 2", logIns)
	}
}
