package redfish_test

import (
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// redirectingBMC returns a static service that answers with status wherever location returns a target.
func redirectingBMC(t *testing.T, status int, location func(*http.Request) string) *staticBMC {
	t.Helper()
	h := newStaticBMC(t)
	srv := fasttls.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := location(r); to != "" {
			w.Header().Set("Location", to)
			w.WriteHeader(status)
			return
		}
		h.serve(w, r)
	}))
	t.Cleanup(srv.Close)
	h.Target.Address = srv.URL
	return h
}

// PiKVM removes the trailing slash of every path, including the service root's.
func TestServiceRootWithoutASlash(t *testing.T) {
	h := redirectingBMC(t, http.StatusPermanentRedirect, func(r *http.Request) string {
		if to, cut := strings.CutSuffix(r.URL.Path, "/"); cut {
			return to
		}
		return ""
	})
	h.pages["/redfish/v1"] = h.pages["/redfish/v1/"]
	if r := h.Read(); r.Power != fencing.On {
		t.Errorf("got %v (%s), want On", r.Power, r.Failure.Message)
	}
}

// A redirect that changes the trailing slash must not lead a request to another endpoint either.
func TestSlashRedirectStaysOnTheEndpoint(t *testing.T) {
	var requests atomic.Int32
	other := fasttls.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	t.Cleanup(other.Close)
	for _, system := range []string{"", "/redfish/v1/Systems/1"} {
		h := redirectingBMC(t, http.StatusPermanentRedirect, func(r *http.Request) string {
			return other.URL + strings.TrimSuffix(r.URL.Path, "/") + "/"
		})
		h.Target.System = system
		if r := h.Read(); !r.Failed() || !strings.Contains(r.Failure.Message, other.Listener.Addr().String()) {
			t.Errorf("system %q: got %v (%s), want a failure that names the other endpoint", system, r.Power, r.Failure.Message)
		}
		if err := h.PowerOff(); err == nil {
			t.Errorf("system %q: the power-off succeeded, want a failure", system)
		}
	}
	if n := requests.Load(); n != 0 {
		t.Errorf("the other endpoint got %d requests, want none", n)
	}
}

// An iLO 4 that is reached by name adds the slash in a redirect to its IP address.
func TestSlashRedirectToAnotherNameIsRepeatedOnTheEndpoint(t *testing.T) {
	var requests atomic.Int32
	other := fasttls.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	t.Cleanup(other.Close)
	for _, system := range []string{"", "/redfish/v1/Systems/1"} {
		h := redirectingBMC(t, http.StatusPermanentRedirect, func(r *http.Request) string {
			if strings.HasSuffix(r.URL.Path, "/") {
				return ""
			}
			return other.URL + r.URL.Path + "/"
		})
		for path, page := range maps.Clone(h.pages) {
			h.pages[path+"/"] = page
		}
		h.Target.System = system
		if r := h.Read(); r.Power != fencing.On || requests.Load() != 0 {
			t.Errorf("system %q: got %v (%s) and %d requests to the other name, want On and none", system, r.Power, r.Failure.Message, requests.Load())
		}
	}
}
