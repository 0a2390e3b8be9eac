package redfish

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stmcginnis/gofish"
	"github.com/stmcginnis/gofish/redfish"

	"github.com/nodefence/nodefence/providers"
)

// TestGofishClientKeepsCredentialsOnTheEndpoint passes the same links to gofish's own client and to
// gofishClient. If the first half fails, revisit docs/development/design.md#gofish.
func TestGofishClientKeepsCredentialsOnTheEndpoint(t *testing.T) {
	var leaks atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Auth-Token") != "" {
			leaks.Add(1)
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer other.Close()
	bmc := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/Moved") {
			http.Redirect(w, r, other.URL+r.URL.Path, http.StatusTemporaryRedirect)
			return
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer bmc.Close()
	theirs, err := gofish.ConnectContext(t.Context(), gofish.ClientConfig{Endpoint: bmc.URL, HTTPClient: bmc.Client(), Session: &gofish.Session{Token: "t"}})
	if err != nil {
		t.Fatal(err)
	}
	ours := &conn{base: bmc.URL, http: providers.NewHTTP(nil, 0, time.Now, nil), now: time.Now, token: "t"}
	defer ours.http.Close()
	for _, link := range []string{"/redfish/v1/Moved", "@" + other.Listener.Addr().String() + "/redfish/v1/Role"} {
		if _, err := redfish.GetRole(theirs, link); err != nil || leaks.Swap(0) != 1 {
			t.Errorf("%s: gofish's client no longer sends the token to another host: %v", link, err)
		}
		_, getErr := redfish.GetRole(ours.gofish(t.Context()), link)
		_, postErr := redfish.CreateSession(ours.gofish(t.Context()), link, "user", "password")
		_, deleteErr := ours.write(t.Context(), http.MethodDelete, link, nil, nil)
		if getErr == nil || postErr == nil || deleteErr == nil || leaks.Load() != 0 {
			t.Errorf("%s: got %d leaks and errors %v, %v, %v; want no leak and 3 errors", link, leaks.Load(), getErr, postErr, deleteErr)
		}
	}
}

// TestGofishGetsOnlyObjects covers responses on which gofish would panic or return an empty resource.
func TestGofishGetsOnlyObjects(t *testing.T) {
	for _, body := range []string{"null", "", "[]", "7", "<html>", `{"Id":"1"`, `{"Id":"1","Id":"2"}`} {
		bmc := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }))
		c := &conn{base: bmc.URL, http: providers.NewHTTP(nil, 0, time.Now, nil), now: time.Now}
		if role, err := redfish.GetRole(c.gofish(t.Context()), "/redfish/v1/Role"); err == nil {
			t.Errorf("%q was decoded as %+v, want an error", body, role)
		}
		c.http.Close()
		bmc.Close()
	}
}
