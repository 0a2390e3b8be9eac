package daemon

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"testing"

	"k8s.io/client-go/rest"
)

func TestInstallation(t *testing.T) {
	claims := `{"aud":["https://kubernetes.default.svc"],"kubernetes.io":{"namespace":"nodefence","serviceaccount":{"name":"nodefence","uid":"5f1e"}},"sub":"system:serviceaccount:nodefence:nodefence"}`
	for token, want := range map[string]string{
		"e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln": "5f1e",
		"no-token": "", "a.b.c": "", "": "",
	} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := installationID(&rest.Config{BearerTokenFile: file}); got != want {
			t.Errorf("%q: got %q, want %q", token, got, want)
		}
	}
	if got := installationID(&rest.Config{}); got != "" {
		t.Errorf("without a token: got %q, want no ID", got)
	}
}
