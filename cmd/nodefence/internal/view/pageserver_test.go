package view

import (
	"crypto/tls"
	"net/http"
	"testing"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

func TestRemoteCertificateIsVerified(t *testing.T) {
	kubeconfig := clitest.Context{Server: "https://127.0.0.1:1", User: "token: secret"}.Kubeconfig(t)
	at, local, err := pageServer{address: "https://nodefence.example"}.parse()
	if err != nil || local {
		t.Fatalf("%v, a loopback address: %t", err, local)
	}
	client, err := pageServer{}.client(&cli.Access{Kubeconfig: kubeconfig}, at, local)
	if err != nil {
		t.Fatal(err)
	}
	if config := tlsOf(t, client.Transport); config != nil && config.InsecureSkipVerify {
		t.Error("the certificate of an address elsewhere is not looked at")
	}
}

// tlsOf gives what a client verifies.
func tlsOf(t *testing.T, r http.RoundTripper) *tls.Config {
	t.Helper()
	config, err := utilnet.TLSClientConfig(r)
	if err != nil {
		t.Fatal(err)
	}
	return config
}
