package providers_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// certificate returns a self-signed certificate for 127.0.0.1, its PEM form and its fingerprint. change, if not
// nil, edits the template.
func certificate(t *testing.T, change func(*x509.Certificate)) (tls.Certificate, []byte, string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "bmc"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	if change != nil {
		change(c)
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key},
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), hex.EncodeToString(sum[:])
}

// serveTLS starts an HTTPS server that responds with status 200. It returns the URL and a request counter.
func serveTLS(t *testing.T, cfg *tls.Config) (url string, requests func() int) {
	t.Helper()
	n := make(chan struct{}, 100)
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n <- struct{}{}
		_, _ = io.WriteString(w, "ok")
	}))
	srv.TLS = cfg
	srv.Config.ErrorLog = log.New(io.Discard, "", 0)
	srv.StartTLS()
	t.Cleanup(srv.Close)
	return srv.URL, func() int { return len(n) }
}

func get(t *testing.T, cfg *tls.Config, url string) error {
	t.Helper()
	h := providers.NewHTTP(cfg, 0, time.Now, nil)
	defer h.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := h.Do(ctx, providers.Request{Method: http.MethodGet, URL: url})
	return err
}

// TestTrust covers each method of trusting a certificate. A rejection must precede any request, and say what to
// do.
func TestTrust(t *testing.T) {
	good, goodPEM, goodPin := certificate(t, nil)
	old, oldPEM, oldPin := certificate(t, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	other, otherPEM, _ := certificate(t, func(c *x509.Certificate) { c.IPAddresses, c.DNSNames = nil, []string{"other.invalid"} })
	for _, c := range []struct {
		name     string
		cert     tls.Certificate
		tls      providers.TLS
		machine  string // the machine's own pin
		wantText string // empty if the certificate is trusted
	}{
		{"CA bundle", good, providers.TLS{CA: goodPEM}, "", ""},
		{"CA bundle of several", good, providers.TLS{CA: append(append([]byte("# rack 1\n"), otherPEM...), goodPEM...)}, "", ""},
		{"another CA", good, providers.TLS{CA: otherPEM}, "", "unknown authority"},
		{"none: the system's roots", good, providers.TLS{}, "", "unknown authority"},
		{"expired", old, providers.TLS{CA: oldPEM}, "", "expired"},
		{"another name", other, providers.TLS{CA: otherPEM}, "", "another name"},
		{"pinned", good, providers.TLS{Fingerprint: goodPin}, "", ""},
		{"pinned, expired: exactly this one is trusted", old, providers.TLS{Fingerprint: oldPin}, "", ""},
		{"pinned, another name", other, providers.TLS{Fingerprint: goodPin}, "", "only if the certificate was renewed"},
		{"the machine's pin overrides the provider's", good, providers.TLS{Fingerprint: oldPin}, goodPin, ""},
		{"the machine's pin overrides a matching CA", good, providers.TLS{CA: goodPEM}, oldPin, "only if the certificate was renewed"},
		{"the machine's pin overrides insecure", good, providers.TLS{Insecure: true}, oldPin, "only if the certificate was renewed"},
		{"insecure", old, providers.TLS{Insecure: true}, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			url, requests := serveTLS(t, &tls.Config{Certificates: []tls.Certificate{c.cert}})
			cfg, err := c.tls.Config(providers.Pins{Current: c.machine})
			if err != nil {
				t.Fatal(err)
			}
			err = get(t, cfg, url)
			if c.wantText == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			kind, message := providers.ExplainHTTP(err)
			if kind != fencing.Untrusted || !strings.Contains(message, c.wantText) || requests() != 0 {
				t.Errorf("got %v, %d requests: %s (%v); want Untrusted with %q and no request", kind, requests(), message, err, c.wantText)
			}
		})
	}
}

// TestPinSurvivesResumption checks that the pin also applies to a resumed TLS session, in which the server sends no
// certificate.
func TestPinSurvivesResumption(t *testing.T) {
	cert, _, pin := certificate(t, nil)
	_, _, otherPin := certificate(t, nil)
	url, requests := serveTLS(t, &tls.Config{Certificates: []tls.Certificate{cert}})
	sessions := tls.NewLRUClientSessionCache(4)
	for _, step := range []struct {
		name, pin string
		resumed   bool
		want      error
	}{
		{"first connection", pin, false, nil},
		{"same pin", pin, true, nil},
		{"another pin", otherPin, true, providers.ErrFingerprint},
	} {
		cfg, err := providers.TLS{Fingerprint: step.pin}.Config(providers.Pins{})
		if err != nil {
			t.Fatal(err)
		}
		cfg.ClientSessionCache = sessions
		verify := cfg.VerifyConnection
		if verify == nil {
			t.Fatal("VerifyConnection is not set, but no other callback runs for a resumed session")
		}
		var resumed atomic.Bool
		cfg.VerifyConnection = func(s tls.ConnectionState) error {
			resumed.Store(s.DidResume)
			return verify(s)
		}
		if err := get(t, cfg, url); !errors.Is(err, step.want) || resumed.Load() != step.resumed {
			t.Errorf("%s: got error %v, resumed %t; want %v, %t", step.name, err, resumed.Load(), step.want, step.resumed)
		}
	}
	if n := requests(); n != 2 {
		t.Errorf("got %d requests, want only the 2 with the right pin", n)
	}
}

func TestOldTLSIsRefused(t *testing.T) {
	good, goodPEM, _ := certificate(t, nil)
	url, requests := serveTLS(t, &tls.Config{Certificates: []tls.Certificate{good}, MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11})
	for _, s := range []providers.TLS{{CA: goodPEM}, {Insecure: true}} {
		cfg, err := s.Config(providers.Pins{})
		if err != nil {
			t.Fatal(err)
		}
		kind, message := providers.ExplainHTTP(get(t, cfg, url))
		if kind != fencing.Untrusted || !strings.Contains(message, "TLS 1.2") || requests() != 0 {
			t.Errorf("got %v (%s), want Untrusted with a mention of TLS 1.2, and no request", kind, message)
		}
	}
}

func TestInvalidTLSSettings(t *testing.T) {
	for _, s := range []providers.TLS{{CA: []byte("no PEM")}, {Fingerprint: "00"}, {Fingerprint: strings.Repeat("zz", 32)}} {
		if _, err := s.Config(providers.Pins{}); err == nil {
			t.Errorf("Config accepted %+v", s)
		}
	}
	if _, err := (providers.TLS{}).Config(providers.Pins{Current: "x"}); err == nil {
		t.Error("Config accepted a machine with an invalid fingerprint")
	}
}

func TestParseFingerprint(t *testing.T) {
	plain := strings.Repeat("0a", 32)
	for in, ok := range map[string]bool{
		plain: true, strings.ToUpper(plain): true, " " + plain + "\n": true, strings.TrimSuffix(strings.Repeat("0A:", 32), ":"): true,
		"": false, plain[:62]: false, plain + "00": false, "SHA256:" + plain: false, strings.Repeat("0g", 32): false,
	} {
		b, err := providers.ParseFingerprint(in)
		if (err == nil) != ok || ok && fmt.Sprintf("%x", b) != plain {
			t.Errorf("%q: got %x, %v; want valid=%t", in, b, err, ok)
		}
	}
}
