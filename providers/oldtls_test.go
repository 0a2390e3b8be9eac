package providers_test

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
)

func explainRequest(t *testing.T, settings providers.TLS, address string) string {
	t.Helper()
	cfg, err := settings.Config(providers.Pins{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = providers.NewHTTP(cfg, 0, time.Now, nil).Do(t.Context(), providers.Request{Method: http.MethodGet, URL: "https://" + address})
	if err == nil {
		t.Fatal("the request succeeded, want a failed handshake")
	}
	_, message := providers.ExplainHTTP(err)
	return message
}

// TestEndpointSelectsTLS10 covers old iDRACs, which select TLS 1.0 instead of rejecting the versions that the
// client offers.
func TestEndpointSelectsTLS10(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	serverHello := slices.Concat([]byte{22, 3, 1, 0, 42, 2, 0, 0, 38, 3, 1}, make([]byte, 32), []byte{0, 0, 0x2f, 0})
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write(serverHello)
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	_, err = providers.ShownCertificates(t.Context(), l.Addr().String())
	if err == nil {
		t.Fatal("got a certificate, want an error")
	}
	for _, got := range []string{err.Error(), explainRequest(t, providers.TLS{}, l.Addr().String())} {
		if !strings.Contains(got, "TLS 1.2 is required") || !strings.Contains(got, "IPMI") {
			t.Errorf("got %q, want the required version and the alternative", got)
		}
	}
}

func TestRSAKeyExchangeIsAdvisedOnlyIfUnset(t *testing.T) {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.TLS = &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA256}}
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	for _, set := range []bool{false, true} {
		got := explainRequest(t, providers.TLS{AllowRSAKeyExchange: set}, s.Listener.Addr().String())
		if strings.Contains(got, "set tls.allowRSAKeyExchange") == set {
			t.Errorf("allowRSAKeyExchange %t: got %q, want the advice to set it only if it is unset", set, got)
		}
	}
}
