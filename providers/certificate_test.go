package providers_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
)

// serveHandshake starts a TLS server and returns its address. It passes whatever the client sends after the
// handshake to sent.
func serveHandshake(t *testing.T, cfg *tls.Config, sent chan<- []byte) string {
	return accept(t, func(c net.Conn) {
		conn := tls.Server(c, cfg)
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		more, _ := io.ReadAll(conn)
		sent <- more
	})
}

func TestShownCertificates(t *testing.T) {
	expired, _, _ := certificate(t, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	own, _, pin := certificate(t, nil)
	chain := own
	chain.Certificate = [][]byte{own.Certificate[0], expired.Certificate[0]}
	for name, c := range map[string]struct {
		cfg  *tls.Config
		want int
	}{
		"self-signed":                          {&tls.Config{Certificates: []tls.Certificate{own}}, 1},
		"expired":                              {&tls.Config{Certificates: []tls.Certificate{expired}}, 1},
		"a chain":                              {&tls.Config{Certificates: []tls.Certificate{chain}}, 2},
		"client certificate required":          {&tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAnyClientCert}, 1},
		"client certificate required, TLS 1.2": {&tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			sent := make(chan []byte, 1)
			got, err := providers.ShownCertificates(t.Context(), serveHandshake(t, c.cfg, sent))
			if err != nil || len(got) != c.want {
				t.Fatalf("got %d certificates, want %d; %v", len(got), c.want, err)
			}
			if more := <-sent; len(more) > 0 {
				t.Errorf("the client sent %q after the handshake, want nothing", more)
			}
			if name == "self-signed" && providers.FingerprintOf(got[0]) != pin {
				t.Errorf("got fingerprint %s, want %s", providers.FingerprintOf(got[0]), pin)
			}
		})
	}
}

// TestNoCertificate checks that ShownCertificates returns an explanation by the deadline if the endpoint presents
// no certificate.
func TestNoCertificate(t *testing.T) {
	old, _, _ := certificate(t, nil)
	gone := accept(t, func(net.Conn) {})
	for name, c := range map[string]struct {
		address, want string
	}{
		"hangs":       {accept(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }), "in time"},
		"plain HTTP":  {accept(t, func(c net.Conn) { _, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n") }), "plain HTTP"},
		"none":        {serveHandshake(t, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errors.New("none") }}, make(chan []byte, 1)), "without presenting a certificate"},
		"TLS 1.1":     {serveHandshake(t, &tls.Config{Certificates: []tls.Certificate{old}, MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}, make(chan []byte, 1)), "TLS 1.1"},
		"hangs up":    {gone, ""}, // the message depends on timing
		"port closed": {"127.0.0.1:1", "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			timeout := time.Minute
			if name == "hangs" {
				timeout = 500 * time.Millisecond
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			got, err := providers.ShownCertificates(ctx, c.address)
			if err == nil || !strings.Contains(err.Error(), c.want) || got != nil {
				t.Errorf("got %d certificates and %v; want an error with %q", len(got), err, c.want)
			}
		})
	}
}
