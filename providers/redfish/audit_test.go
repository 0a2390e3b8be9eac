package redfish_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfish"
)

// TestAudit checks that the audit finds weaknesses in the settings alone, without a reachable BMC.
func TestAudit(t *testing.T) {
	const pin = "4f9c3d2a1b0e8f7d6c5b4a39281706f5e4d3c2b1a09f8e7d6c5b4a3928170615"
	for name, c := range map[string]struct {
		tls     providers.TLS
		machine providers.Machine
		want    string
	}{
		"verified":             {providers.TLS{}, providers.Machine{Address: "127.0.0.1:1"}, ""},
		"unverified":           {providers.TLS{Insecure: true}, providers.Machine{Address: "127.0.0.1:1"}, "Unverified"},
		"pinned for a machine": {providers.TLS{Insecure: true}, providers.Machine{Address: "127.0.0.1:1", Fingerprint: pin}, ""},
		"plain HTTP":           {providers.TLS{Insecure: true}, providers.Machine{Address: "http://127.0.0.1:1", Fingerprint: pin}, "PlainHTTP"},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := redfish.New(providers.Settings{Name: "x", TLS: c.tls, Now: time.Now})
			if err != nil {
				t.Fatal(err)
			}
			found, err := providers.Audit(t.Context(), d, c.machine)
			got := ""
			if len(found) > 0 {
				got = found[0].Name
			}
			if err != nil || len(found) > 1 || got != c.want {
				t.Errorf("got %+v, %v; want %q", found, err, c.want)
			}
		})
	}
}
