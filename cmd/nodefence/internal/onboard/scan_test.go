package onboard

import (
	"crypto/tls"
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/providers/all"
)

func TestScanListsDevicesThatFailTheHandshake(t *testing.T) {
	old := httptest.NewUnstartedServer(nil)
	old.TLS = &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS10}
	old.Config.ErrorLog = log.New(io.Discard, "", 0)
	old.StartTLS()
	defer old.Close()
	plain := httptest.NewServer(nil)
	defer plain.Close()
	i := initRun{initFlags: initFlags{timeout: time.Minute}, registry: all.Registry(), errs: io.Discard, cluster: &clusterInventory{}}
	for _, address := range []string{old.Listener.Addr().String(), plain.Listener.Addr().String(), "127.0.0.1:1"} {
		i.endpoints = append(i.endpoints, &setup.Endpoint{Address: address, Rows: []inventory.Machine{{Guessed: true}}})
	}
	if err := i.acceptCertificates(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	got := i.unmatchedAddresses(nil, nil)
	if len(got) != 2 || !strings.Contains(got[0].Why, "TLS 1.1 or older") || !strings.Contains(got[1].Why, "does not use TLS") {
		t.Errorf("got %v, want the cause for both devices, and nothing for the unused address", got)
	}
}
