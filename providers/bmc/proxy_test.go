package bmc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
)

// TestOnlyTheLogOutOutlivesTheCall covers a request that bmclib wrote before the call ended, and
// that the proxy takes up afterwards.
func TestOnlyTheLogOutOutlivesTheCall(t *testing.T) {
	srv := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodDelete {
			t.Errorf("%s was sent after the call had ended", r.Method)
		}
	}))
	defer srv.Close()
	cfg := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	cfg.RootCAs.AddCert(srv.Certificate())
	for _, method := range []string{http.MethodPost, http.MethodPatch, http.MethodGet, http.MethodDelete} {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		x := newProxy(ctx, srv.Listener.Addr().String(), cfg, &driver{adapter: providers.Adapter{Now: time.Now}})
		_, err := x.forward(httptest.NewRequestWithContext(ctx, method, "/redfish/v1/x", nil), nil)
		if (err == nil) != (method == http.MethodDelete) {
			t.Errorf("%s: got %v, want only DELETE to succeed", method, err)
		}
		x.close()
	}
}
