package gcp_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	_ "unsafe" // for go:linkname

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// The SDK keeps the result of its first probe in these variables. A test must not let it probe, because that address is fixed.
var (
	//go:linkname sdkProbed cloud.google.com/go/compute/metadata.onGCEOnce
	sdkProbed sync.Once
	//go:linkname sdkOnGCE cloud.google.com/go/compute/metadata.onGCE
	sdkOnGCE bool
)

// metadataServer is a local metadata server.
type metadataServer struct {
	requests atomic.Int32
	// noIdentity makes it reject requests, as it does for a ServiceAccount whose workload identity is not set up.
	noIdentity atomic.Bool
}

// afterFailedProbe puts the SDK into its state after a failed first probe, and hides the developer's own credentials.
func afterFailedProbe(t *testing.T) *metadataServer {
	m := &metadataServer{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.requests.Add(1)
		w.Header().Set("Connection", "close")
		if m.noIdentity.Load() || r.URL.Path != "/computeMetadata/v1/instance/service-accounts/default/token" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		_, _ = fmt.Fprintf(w, `{"access_token": "token-of-%s", "expires_in": 3599, "token_type": "Bearer"}`, email)
	}))
	t.Cleanup(s.Close)
	t.Setenv("GCE_METADATA_HOST", strings.TrimPrefix(s.URL, "http://"))
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("APPDATA", t.TempDir())
	sdkProbed, sdkOnGCE = sync.Once{}, false
	sdkProbed.Do(func() {})
	return m
}

func withoutSecret() providers.Machine {
	m := machine("one", "")
	m.Credentials = providers.Credentials{}
	return m
}

// TestAmbientCredentials checks that the driver uses Application Default Credentials if there is no Secret.
func TestAmbientCredentials(t *testing.T) {
	server := afterFailedProbe(t)
	file := filepath.Join(t.TempDir(), "key.json")
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
	s, key := account(t)
	if r := newDriver(t, s, "").Read(t.Context(), withoutSecret()); r.Failure.Kind != fencing.Unauthorized || !strings.Contains(r.Failure.Message, "ServiceAccount") {
		t.Errorf("without credentials: got failure %s (%s), want Unauthorized with advice about the ServiceAccount", r.Failure.Kind, r.Failure.Message)
	}
	if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	d := newDriver(t, s, "")
	for range 2 {
		if r := d.Read(t.Context(), withoutSecret()); r.Power != fencing.On {
			t.Errorf("with credentials from the environment: got failure %s (%s), want On", r.Failure.Kind, r.Failure.Message)
		}
	}
	if got, want := names(s), "token get get"; got != want || server.requests.Load() > 0 {
		t.Errorf("got the calls %q and %d requests for the node's identity, want %q and none", got, server.requests.Load(), want)
	}
}

// The pod's first reading came before the metadata server of its new node was ready.
func TestLoginRecoversAfterAFailedProbe(t *testing.T) {
	server := afterFailedProbe(t)
	s, _ := account(t)
	d := newDriver(t, s, "")
	server.noIdentity.Store(true)
	if r := d.Read(t.Context(), withoutSecret()); !r.Failed() {
		t.Errorf("without an identity: got %s, want a failure", r.Power)
	}
	server.noIdentity.Store(false)
	for range 2 {
		if r := d.Read(t.Context(), withoutSecret()); r.Power != fencing.On {
			t.Errorf("got %s (%s), want On", r.Power, r.Failure.Message)
		}
	}
	if got := server.requests.Load(); got != 2 {
		t.Errorf("got %d requests for a token, want the rejected one and one more", got)
	}
}
