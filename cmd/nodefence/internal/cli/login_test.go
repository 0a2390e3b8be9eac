package cli

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd/api"
)

// configWithPlugin returns a configuration whose credential plugin runs a shell script, in which $0 is file.
func configWithPlugin(host, script, file string) *rest.Config {
	return &rest.Config{Host: host, TLSClientConfig: rest.TLSClientConfig{Insecure: true}, ExecProvider: &api.ExecConfig{
		APIVersion: "client.authentication.k8s.io/v1", InteractiveMode: api.NeverExecInteractiveMode, Command: "sh", Args: []string{"-c", script, file},
	}}
}

func TestRequestsReuseTheLogin(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/version" || r.Header.Get("Authorization") != "Bearer abc" {
			t.Errorf("got a request for %s with the headers %v, want only /version with the token", r.URL, r.Header)
		}
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "credential")
	cfg := configWithPlugin(server.URL, `cat "$0"`, file)
	const credential = `{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "abc"}}`
	if err := errors.Join(os.WriteFile(file, []byte(credential), 0o600), LogIn(t.Context(), cfg), os.Remove(file)); err != nil {
		t.Fatal(err)
	}
	if _, err := ConnectWith(t.Context(), cfg); err != nil {
		t.Errorf("got error %v, want a request that does not run the plugin again", err)
	}
}

func TestLoginDoesNotWaitForAHungPlugin(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := LogIn(ctx, configWithPlugin("https://127.0.0.1:1", `while [ -d "$0" ]; do sleep 0.1; done`, t.TempDir()))
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "plugin sh") {
		t.Errorf("got error %v, want a cancellation that names the plugin", err)
	}
}
