package pveapi

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// Hosts serve one cluster's API on loopback. Each has its own certificate from the cluster's CA.
type Hosts struct {
	Servers []*httptest.Server
	// CAPEM is the content of pve-root-ca.pem.
	CAPEM []byte

	ca      *x509.Certificate
	caKey   ed25519.PrivateKey
	configs []atomic.Pointer[tls.Config]
}

// StartHosts serves s through several hosts until the test ends. Their certificates are valid until expiry.
func (s *Server) StartHosts(t testing.TB, count int, expiry time.Time) *Hosts {
	t.Helper()
	h := &Hosts{
		ca:      &x509.Certificate{Subject: pkix.Name{CommonName: "cluster CA"}, NotAfter: expiry.AddDate(10, 0, 0), IsCA: true, BasicConstraintsValid: true},
		caKey:   newKey(),
		configs: make([]atomic.Pointer[tls.Config], count),
	}
	h.CAPEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: h.sign(t, h.ca, h.caKey)})
	for i := range count {
		host := httptest.NewUnstartedServer(s)
		host.Config.ErrorLog = log.New(io.Discard, "", 0)
		host.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return h.configs[i].Load(), nil }}
		host.StartTLS()
		t.Cleanup(host.Close)
		h.Servers = append(h.Servers, host)
	}
	h.Renew(t, expiry)
	return h
}

// Renew replaces every host's certificate and closes its connections, as Proxmox VE's daily job does.
func (h *Hosts) Renew(t testing.TB, expiry time.Time) {
	t.Helper()
	for i, host := range h.Servers {
		key := newKey()
		der := h.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "pve"}, NotAfter: expiry, IPAddresses: []net.IP{{127, 0, 0, 1}}}, key)
		h.configs[i].Store(&tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}})
		host.CloseClientConnections()
	}
}

func (h *Hosts) sign(t testing.TB, template *x509.Certificate, key ed25519.PrivateKey) []byte {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, h.ca, key.Public(), h.caKey)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func newKey() ed25519.PrivateKey {
	_, key, _ := ed25519.GenerateKey(nil) // The default source of randomness never fails.
	return key
}
