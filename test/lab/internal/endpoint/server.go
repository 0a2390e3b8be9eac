package endpoint

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"time"
)

// Loopback listens on a free loopback port, so that NewServer can use its cheap handshake there too.
func Loopback() net.Listener { return httptest.NewUnstartedServer(nil).Listener }

// NewServer returns an unstarted server on l, or on a free loopback port if l is nil. On l, it uses CheapTLS.
func NewServer(l net.Listener, h http.Handler) *httptest.Server {
	if l == nil {
		return httptest.NewUnstartedServer(h)
	}
	return &httptest.Server{Listener: l, Config: &http.Server{Handler: h, ErrorLog: log.New(io.Discard, "", 0)}, TLS: CheapTLS()}
}

// CheapTLS returns a server's settings for the cheapest handshake, because a simulation in virtual time makes thousands.
// The certificate is self-signed, for localhost, and the same for all servers.
func CheapTLS() *tls.Config {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC), IsCA: true, BasicConstraintsValid: true,
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(err) // The template and the key are constant.
	}
	return &tls.Config{
		Certificates:     []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		CurvePreferences: []tls.CurveID{tls.X25519}, SessionTicketsDisabled: true,
	}
}
