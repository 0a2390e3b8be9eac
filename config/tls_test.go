package config

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/providers"
)

// tlsEndpoint starts a TLS server, and returns it with its CA.
func tlsEndpoint(t *testing.T) (*httptest.Server, []byte) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	t.Cleanup(server.Close)
	return server, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

// withTLS returns a configuration for the node a, with TLS settings and further fields of its machine.
func withTLS(t *testing.T, settings, fields string) string {
	t.Helper()
	return listing(t, "{name: bmc}\n  tls: {"+settings+"}", "{a: {address: 127.0.0.1, "+fields+"}}")
}

// handshake connects with the settings that the driver has for node a. It returns "trusted" or the cause.
func handshake(t *testing.T, c *Configuration, server *httptest.Server) string {
	t.Helper()
	m, err := c.Groups[0].ManagementPaths()[0].Machine(NodeView{Name: "a"})
	noError(t, err)
	client, err := c.Providers[0].Driver().(stubDriver).settings.TLS.Config(m.Pins())
	noError(t, err)
	conn, err := tls.Dial("tcp", server.Listener.Addr().String(), client)
	if err != nil {
		cause, _ := providers.ExplainTLS(err)
		return cause
	}
	noError(t, conn.Close())
	return "trusted"
}

func tempFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	noError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestCertificateTrust(t *testing.T) {
	server, ca := tlsEndpoint(t)
	right := providers.FingerprintOf(server.Certificate())
	wrong := strings.Repeat("ab", 32)
	two := func(current, next string) string { return "fingerprint: " + current + ", nextFingerprint: " + next }
	for _, c := range []struct{ settings, fields, want string }{
		{fmt.Sprintf("ca: %q", ca), "", "trusted"},
		{"caSecret: {name: ca}", "", "trusted"},
		{"caSecret: {name: ca, key: other}", "", "contains no PEM certificate"},
		{"caSecret: {name: ca, namespace: other}", "", "the CA cannot be read"},
		{"caFile: /etc/nodefence/only-in-the-pod.pem", "", "the CA cannot be read"},
		{"requireFingerprint: true", "", "nodefence pin"},
		{"requireFingerprint: true", two(right, wrong), "trusted"},
		{"", two(wrong, right), "trusted"},
		{two(wrong, right), "", "trusted"},
		{two(wrong, right), two(wrong, wrong), "does not match"},
	} {
		cfg, err := LoadOnWorkstation(tempFile(t, withTLS(t, c.settings, c.fields)), stubRegistry())
		noError(t, err)
		cfg, err = cfg.InCluster(t.Context(), "fencing", clusterSecrets{"fencing/ca": {"ca.crt": ca}})
		noError(t, err)
		if got := handshake(t, cfg, server); !strings.Contains(got, c.want) {
			t.Errorf("tls {%.60s}, machine {%s}: got %q, want %q", c.settings, c.fields, got, c.want)
		}
	}
}

func TestCASecretIsReloadedAndSurvivesAnOutage(t *testing.T) {
	server, ca := tlsEndpoint(t)
	text := withTLS(t, "caSecret: {name: ca}", "")
	secrets := clusterSecrets{}
	first, err := mustParse(t, text).InCluster(t.Context(), "fencing", secrets)
	noError(t, err)
	reloads := 0
	run := watchRun{
		Watcher: &Watcher{Path: tempFile(t, text), Registry: stubRegistry()}, current: first,
		onChange: func(*Configuration) { reloads++ }, onError: func(err error) { t.Errorf("got the error %v, want none", err) },
	}
	expect := func(step string, wantReloads int, want string) {
		t.Helper()
		run.reload()
		if got := handshake(t, run.current, server); reloads != wantReloads || !strings.Contains(got, want) {
			t.Errorf("%s: got %d reloads and %q, want %d and %q", step, reloads, got, wantReloads, want)
		}
	}
	expect("without the Secret", 0, "cannot be read")
	secrets["fencing/ca"] = map[string][]byte{"ca.crt": ca}
	expect("with the Secret", 1, "trusted")
	secrets["fencing/ca"] = map[string][]byte{"ca.crt": append(ca, ca...)}
	expect("after a change of the bundle", 2, "trusted")
	clear(secrets)
	expect("during an outage", 2, "trusted")
	noError(t, os.WriteFile(run.Path, []byte(text+"# edited\n"), 0o600))
	expect("after an edit during the outage", 3, "trusted")
}

func TestInlineCAsNeedNoFile(t *testing.T) {
	server, ca := tlsEndpoint(t)
	file := tempFile(t, string(ca))
	text, err := mustParse(t, withTLS(t, "caFile: "+file, "")).WithInlineCAs()
	noError(t, err)
	noError(t, os.Remove(file))
	if got := handshake(t, mustParse(t, string(text)), server); got != "trusted" {
		t.Errorf("got %q, want trusted, with\n%s", got, text)
	}
}
