package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// TestCredentialEncodings checks that credentials from every source, and CA bundles, are read correctly with a BOM or in
// UTF-16.
func TestCredentialEncodings(t *testing.T) {
	for by, save := range map[string]func(string) string{
		"an editor that writes a BOM": func(s string) string { return "\ufeff" + s },
		"PowerShell": func(s string) string {
			out, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(s, "\n", "\r\n"))
			if err != nil {
				t.Fatal(err)
			}
			return out
		},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"both.yaml": "username: jörg\npassword: geheim½\n", usernameKey: "jörg\n", passwordKey: "geheim½\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(save(text)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, from := range []CredentialSource{{File: filepath.Join(dir, "both.yaml")}, {Directory: dir}, {Secret: &SecretReference{}}} {
			got, err := (&Provider{Name: "p", From: from}).Credentials(t.Context(), secrets{data: keys(usernameKey, save("jörg\n"), passwordKey, save("geheim½\n"))})
			if err != nil || got.Username != "jörg" || got.Password != "geheim½" {
				t.Errorf("%s, saved by %s: got the user %q and error %v, want jörg and the original password", from, by, got.Username, err)
			}
		}
		bundle := filepath.Join(dir, "ca.pem")
		if err := os.WriteFile(bundle, []byte(save(testCertificate(t))), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readCA(bundle); err != nil {
			t.Errorf("a CA bundle, saved by %s: got error %v, want none", by, err)
		}
	}
}
