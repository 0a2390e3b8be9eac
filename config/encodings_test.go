package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/nodefence/nodefence/providers/textfile"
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

// TestLatin1InCredentials checks that no source silently changes a value, and that comments do not matter.
func TestLatin1InCredentials(t *testing.T) {
	inFile := func(text string) CredentialSource {
		name := filepath.Join(t.TempDir(), "account")
		write(t, name, text)
		return CredentialSource{File: name}
	}
	inSecret := CredentialSource{Secret: &SecretReference{}}
	latin1 := secrets{data: keys(usernameKey, "root", passwordKey, "gr\xf6\xdfe", urlKey, "https://chat.example.com/gr\xf6\xdfe")}
	for name, c := range map[string]struct {
		from     CredentialSource
		document string
		rejected bool
	}{
		"a comment":               {inFile("# f\xfcr die BMCs\nusername: root\npassword: 'abc' # M\xe4rz\n"), "", false},
		"a comment after a BOM":   {inFile("\ufeff# f\xfcr die BMCs\nusername: root\npassword: abc\n"), "", false},
		"a user name":             {inFile("username: m\xfcller\npassword: abc\n"), "", true},
		"quotes of Windows-1252":  {inFile("username: root\npassword: \x91abc\x92\n"), "", true},
		"a password in a Secret":  {inSecret, "", true},
		"a URL in a Secret":       {inSecret, urlKey, true},
		"a comment in a document": {inFile("# f\xfcr Tests\nkind: Config\n"), "kubeconfig", false},
		"a value in a document":   {inFile("kind: Config\ntoken: gr\xf6\xdfe\n"), "kubeconfig", true},
	} {
		_, err := c.from.credentials(t.Context(), latin1, c.document)
		if c.rejected && !errors.Is(err, textfile.ErrEncoding) || !c.rejected && err != nil {
			t.Errorf("%s: got error %v, want one that names the encoding: %t", name, err, c.rejected)
		}
	}
}

// The shell keeps the curly quotes of a copied kubectl create secret command.
func TestCurlyQuotesInASecretExplainARejectedLogin(t *testing.T) {
	for password, warns := range map[string]bool{"‘s3cret’": true, "s3cret\u00a0": true, "s3’cret": false} {
		got, err := CredentialSource{Secret: &SecretReference{}}.credentials(t.Context(), secrets{data: keys(usernameKey, "root", passwordKey, password)}, "")
		if err != nil || got.Password != password || strings.Contains(got.Doubt, "curly quote") != warns || strings.Contains(got.Doubt, "cret’") {
			t.Errorf("%q: got the doubt %q and error %v, want a doubt without the password: %t", password, got.Doubt, err, warns)
		}
	}
}
