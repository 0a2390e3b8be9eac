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
		t.Fatalf("got error %v and loopback %t, want a valid remote address", err, local)
	}
	client, err := pageServer{}.client(&cli.Access{Kubeconfig: kubeconfig}, at, local)
	if err != nil {
		t.Fatal(err)
	}
	if config := tlsOf(t, client.Transport); config != nil && config.InsecureSkipVerify {
		t.Error("the certificate of a remote address is not verified")
	}
}

// tlsOf returns a transport's TLS configuration.
func tlsOf(t *testing.T, r http.RoundTripper) *tls.Config {
	t.Helper()
	config, err := utilnet.TLSClientConfig(r)
	if err != nil {
		t.Fatal(err)
	}
	return config
}
