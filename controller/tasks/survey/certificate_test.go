package survey

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

type certifiedDriver struct{ providers.Driver }

func (certifiedDriver) TLSEndpoint(address string) (string, error) { return address, nil }

func TestCertificateIsRecordedOnlyWhileUntrusted(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("got the request %s, want only a handshake", r.URL)
	}))
	defer server.Close()
	path := fleet.ManagementPath{Driver: certifiedDriver{}, Endpoint: server.Listener.Addr().String()}
	var record v1alpha1.MachineProvider
	check := func(failure fencing.Failure) *v1alpha1.MachineCertificate {
		r := fencing.Reading{Provider: "bmcs", Failure: failure}
		found := finding{reading: r, untrusted: machines.UntrustedCertificate(t.Context(), fencing.Policy{ReadTimeout: time.Minute}, path, r)}
		record = learn(record, fencing.Expectation{}, found, time.Now())
		return record.UntrustedCertificate
	}
	want := providers.FingerprintOf(server.Certificate())
	if got := check(fencing.Failure{Kind: fencing.Untrusted}); got == nil || got.Fingerprint != want {
		t.Errorf("after a rejection: got %+v, want the fingerprint %s", got, want)
	}
	if got := check(fencing.Failure{}); got != nil {
		t.Errorf("after a successful reading: got %+v, want no certificate", got)
	}
}
