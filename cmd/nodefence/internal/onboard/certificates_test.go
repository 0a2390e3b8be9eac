package onboard

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/providers/all"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestInitPrompts checks that init prompts once for all certificates, and accepts only the answer "yes".
func TestInitPrompts(t *testing.T) {
	m := lab.New(lab.Config{Name: "node-1", Running: true})
	t.Cleanup(m.Close)
	b, err := redfishbmc.StartOne(m)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	e := &setup.Endpoint{Address: b.Addr()}
	shown := certificatesOf(t.Context(), all.Registry(), []*setup.Endpoint{e}, time.Minute)
	for typed, approved := range map[string]bool{"yes\n": true, "YES\r\n": true, "y\n": false, "\n": false, "": false, "no\n": false} {
		var screen bytes.Buffer
		got, err := askToAccept(t.Context(), shown, 2, strings.NewReader(typed), &screen)
		if (err == nil) != approved || got.has(b.URL(), b.Fingerprint()) != approved {
			t.Errorf("%q: got %v, %v; want accepted: %t", typed, got, err, approved)
		}
		for _, want := range []string{b.Addr() + " " + b.Fingerprint(), "Send the password to this machine, and to 2 machines over IPMI, which has no certificates? [yes/no]"} {
			if !strings.Contains(screen.String(), want) {
				t.Errorf("%q is missing in\n%s", want, &screen)
			}
		}
	}
	if len(b.Requests()) != 0 {
		t.Error("the BMC received a request, want only a TLS handshake")
	}
}

// TestAcceptedForOneAddress checks that an address before a fingerprint limits it to that address, even if the address
// contains "sha". A label such as "SHA256:" does not.
func TestAcceptedForOneAddress(t *testing.T) {
	key := strings.Repeat("ab", 32)
	for before, want := range map[string]string{
		"bmc-1.shanghai.example.com ": config.CanonicalAddress("bmc-1.shanghai.example.com"), "sha-bmc-1 ": config.CanonicalAddress("sha-bmc-1"),
		"sha256 Fingerprint=": "", "SHA-256: ": "", "SHA256:": "", "Certificate fingerprint: ": "", "Thumbprint (SHA256): ": "",
	} {
		got, err := readAccepted("-", strings.NewReader(before+key))
		if err != nil || !slices.Equal(got[key], []string{want}) {
			t.Errorf("%q: got %q, %v; want the address %q", before, got, err, want)
		}
	}
}

func TestAcceptReadsYAML(t *testing.T) {
	fingerprint := strings.Repeat("12", 32)
	var out strings.Builder
	if err := cli.WriteData(&out, "yaml", map[string]any{"toAccept": []certificateToAccept{{Address: "bmc-1", certificate: certificate{Fingerprint: fingerprint}}}}); err != nil {
		t.Fatal(err)
	}
	got, err := readAccepted("-", strings.NewReader(out.String()))
	if err != nil || !got.has("bmc-1", fingerprint) || got.has("bmc-2", fingerprint) {
		t.Errorf("got %v, %v; want the fingerprint accepted only for bmc-1\n%s", got, err, &out)
	}
}
