package agent

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/host"
)

// TestFallbackKeepsRenewing breaks the Service and two API servers of three, then everything but the Service.
func TestFallbackKeepsRenewing(t *testing.T) {
	armed(t, "abc", func(w *world) {
		for _, working := range []string{"[2001:db8::3]:6443", service} {
			w.fault = func(_ *machine, r *http.Request) outcome { return outcome{lost: r.URL.Host != working} }
			w.advance(30 * time.Second)
			w.wantRenewing(w.machines)
		}
		w.wantHealthy(w.machines)
	})
}

// TestFallbackVerifiesTheConfiguredName checks that the token goes only to a server with a certificate for API.Server.
func TestFallbackVerifiesTheConfiguredName(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		fmt.Fprint(w, "{}")
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	account := accountWithCA(t)
	// The test certificate is valid for example.com. Neither name is resolved: requests go to the fallback address.
	for name, trusted := range map[string]bool{"https://example.com": true, "https://other.invalid": false} {
		api, err := NewAPI(name, account)
		if err != nil {
			t.Fatal(err)
		}
		api.route.current = netip.MustParseAddrPort(server.Listener.Addr().String())
		requests.Store(0)
		err = api.call(t.Context(), http.MethodGet, "/", nil, &struct{}{})
		var untrusted *tls.CertificateVerificationError
		if (err == nil) != trusted || errors.As(err, &untrusted) == trusted || (requests.Load() == 1) != trusted {
			t.Errorf("%s: got %d requests and error %v, want the server trusted: %t", name, requests.Load(), err, trusted)
		}
	}
}

// TestDiscoverFallbacks checks that an unusable EndpointSlice leaves the known address in place.
func TestDiscoverFallbacks(t *testing.T) {
	const known = "[192.0.2.9:443]"
	for slice, want := range map[string]string{
		`{"ports":[{"port":6443}],"endpoints":[{"addresses":["192.0.2.1"]},{"addresses":["192.0.2.1"]},{}]}`: "[192.0.2.1:6443]",
		`{"ports":[{"port":6443}],"endpoints":[{"addresses":["a.example.com"]}]}`:                            known,
		`{"ports":[{"port":6443}],"endpoints":null}`:                                                         known,
		`{"endpoints":[{"addresses":["192.0.2.1"]}]}`:                                                        known,
	} {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(json.RawMessage(slice)) }))
		api, err := NewAPI(server.URL, accountWithCA(t))
		if err != nil {
			t.Fatal(err)
		}
		api.route.fallbacks = []netip.AddrPort{netip.MustParseAddrPort("192.0.2.9:443")}
		err = (&Agent{Settings: Settings{API: api, Machine: &host.Linux{}}}).discoverFallbacks(t.Context())
		server.Close()
		if got := fmt.Sprint(api.route.fallbacks); got != want {
			t.Errorf("%s: got %s, want %s (%v)", slice, got, want, err)
		}
	}
}

// TestOwnerIsSetOnlyAtCreation runs against a server that refuses an update that changes the owners.
func TestOwnerIsSetOnlyAtCreation(t *testing.T) {
	armed(t, "abc", func(w *world) {
		for _, m := range w.machines {
			if owners := w.leases[m.name].Metadata.OwnerReferences; len(owners) != 1 || owners[0]["uid"] != "uid-"+m.name {
				w.t.Errorf("the Lease of %s has the owners %v, want only its Node", m.name, owners)
			}
		}
		// An earlier version could leave a Lease without an owner, and a Node can be registered again.
		for i, owners := range [][]map[string]any{nil, {{"uid": "earlier"}}} {
			l := w.leases[w.machines[i].name]
			l.Metadata.OwnerReferences = owners
			w.store(l)
		}
		w.wantRenewing(w.machines)
	})
}
