package providers_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

// These tests cover endpoints that violate the standards or support only some of their versions.

// TestUnrequestedCompression checks that a response that is compressed unexpectedly is decoded, and that the size
// limit applies to the result.
func TestUnrequestedCompression(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(bytes.Repeat([]byte("x"), 1000))
	_ = w.Close()
	srv := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "GZIP")
		if r.URL.Path == "/plain" {
			_, _ = io.WriteString(w, "plain")
			return
		}
		_, _ = w.Write(packed.Bytes())
	})
	for path, want := range map[string]int{"/packed": 1000, "/plain": 5} {
		a, err := do(t, providers.Request{Method: http.MethodGet, URL: srv.URL + path}, 1000, time.Minute)
		if err != nil || len(a.Body) != want {
			t.Errorf("%s: got %d bytes, %v; want %d bytes", path, len(a.Body), err, want)
		}
	}
	if _, err := do(t, providers.Request{Method: http.MethodGet, URL: srv.URL}, 999, time.Minute); err == nil || !strings.Contains(err.Error(), "too long") {
		t.Errorf("one byte too many: got %v, want an error about the length", err)
	}
}

// TestRefusalsWithBrokenBodies checks that status 401 is returned even if the body is unreadable. Otherwise a
// driver would keep sending a wrong password.
func TestRefusalsWithBrokenBodies(t *testing.T) {
	const head = "HTTP/1.1 401 Unauthorized\r\nContent-Length: 900\r\n\r\n{"
	for name, response := range map[string]string{"cut off": head, "too long": head + strings.Repeat("x", 899)} {
		a, err := do(t, providers.Request{Method: http.MethodPost, URL: "http://" + serveRaw(t, response)}, 100, time.Minute)
		if err != nil || a.Status != http.StatusUnauthorized {
			t.Errorf("%s: got HTTP %d, %v; want HTTP 401", name, a.Status, err)
		}
	}
	srv := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "900")
		w.WriteHeader(http.StatusUnauthorized)
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	h := providers.NewHTTP(nil, 0, time.Now, nil)
	defer h.Close()
	a, err := h.Do(t.Context(), providers.Request{Method: http.MethodPost, URL: srv.URL}) // It must return without a deadline.
	if err != nil || a.Status != http.StatusUnauthorized {
		t.Errorf("never ending: got HTTP %d, %v; want HTTP 401", a.Status, err)
	}
}

// onlyHTTP2 imitates a server that expects the HTTP/2 preface. It responds to HTTP/1.1 with a SETTINGS frame and
// closes the connection.
func onlyHTTP2(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor == 2 {
		_, _ = io.WriteString(w, r.Proto)
		return
	}
	if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
		_, _ = c.Write([]byte{0, 0, 12, 4, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 100, 0, 4, 0, 1, 0, 0}) // SETTINGS
		_ = c.Close()
	}
}

// TestOnlyHTTP2 checks that the client switches to HTTP/2 if the endpoint supports nothing else, even for a POST.
func TestOnlyHTTP2(t *testing.T) {
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		srv := httptest.NewUnstartedServer(http.HandlerFunc(onlyHTTP2))
		srv.EnableHTTP2 = true
		srv.StartTLS()
		t.Cleanup(srv.Close)
		h := providers.NewHTTP(&tls.Config{InsecureSkipVerify: true}, 0, time.Now, nil)
		defer h.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for range 2 {
			if a, err := h.Do(ctx, providers.Request{Method: method, URL: srv.URL, Body: []byte("{}")}); err != nil || string(a.Body) != "HTTP/2.0" {
				t.Errorf("%s: got %q, %v; want HTTP/2.0", method, a.Body, err)
			}
		}
	}
}

// serveOncePerConnection responds only to the first request on each connection.
func serveOncePerConnection(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			from := bufio.NewReader(c)
			if _, err := http.ReadRequest(from); err == nil {
				_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
				_, _ = io.Copy(io.Discard, from)
			}
		}()
	}
}

// TestOneRequestForEachConnection checks that the client stops reusing connections after one timeout, and only for
// the affected endpoint.
func TestOneRequestForEachConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		defer network.Close()
		var quirks providers.HTTPQuirks
		countResponses := func(url string) (answered int) {
			h := quirks.HTTP(url, nil, 0, time.Now, network.Dial)
			defer h.Close()
			for range 3 {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				_, err := h.Do(ctx, providers.Request{Method: http.MethodGet, URL: url})
				cancel()
				if err != nil {
					quirks.RecordTimeout(url, h)
					return answered
				}
				answered++
			}
			return answered
		}
		const odd, ordinary = "http://odd.test", "http://ordinary.test"
		go serveOncePerConnection(network.Listen("odd.test:80"))
		if first, second := countResponses(odd), countResponses(odd); first != 1 || second != 3 {
			t.Errorf("got %d responses, then %d; want 1, then 3", first, second)
		}
		var connections atomic.Int32
		var hanging atomic.Bool
		srv := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if hanging.Load() {
				<-r.Context().Done()
			}
		})}
		srv.ConnState = func(_ net.Conn, s http.ConnState) {
			if s == http.StateNew {
				connections.Add(1)
			}
		}
		listener := network.Listen("ordinary.test:80")
		go func() { _ = srv.Serve(listener) }()
		wantReuse := func(name string) {
			t.Helper()
			connections.Store(0)
			if n := countResponses(ordinary); n != 3 || connections.Load() != 1 {
				t.Errorf("%s: got %d responses over %d connections, want 3 over 1", name, n, connections.Load())
			}
		}
		wantReuse("ordinary endpoint")
		// An endpoint that also hangs on a new connection would not benefit, so keep-alive stays enabled.
		hanging.Store(true)
		if n := countResponses(ordinary); n != 0 {
			t.Errorf("hanging endpoint: got %d responses, want none", n)
		}
		hanging.Store(false)
		wantReuse("recovered endpoint")
	})
}

// TestRSAKeyExchange checks that RSA key exchange works only if it is allowed, and that the error names the
// setting.
func TestRSAKeyExchange(t *testing.T) {
	url, requests := serveTLS(t, &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}, Certificates: []tls.Certificate{rsaCertificate(t)}})
	for _, allowed := range []bool{false, true} {
		cfg, err := providers.TLS{Insecure: true, AllowRSAKeyExchange: allowed}.Config(providers.Pins{})
		if err != nil {
			t.Fatal(err)
		}
		if found := (providers.TLS{AllowRSAKeyExchange: allowed}).Weaknesses(providers.Machine{}); (len(found) == 1) != allowed {
			t.Errorf("allowed %t: got weaknesses %+v, want one only if allowed", allowed, found)
		}
		err = get(t, cfg, url)
		if allowed {
			if err != nil || requests() != 1 {
				t.Errorf("allowed: got %v, want one successful request", err)
			}
			continue
		}
		if kind, message := providers.ExplainHTTP(err); kind != fencing.Failed || !strings.Contains(message, "tls.allowRSAKeyExchange") {
			t.Errorf("not allowed: got %v (%s), want Failed with the name of the setting", kind, message)
		}
	}
	if shown, err := providers.ShownCertificates(t.Context(), strings.TrimPrefix(url, "https://")); err != nil || len(shown) != 1 {
		t.Errorf("ShownCertificates: got error %v, want one certificate to pin", err)
	}
}

// TestNegativeSerial checks that a certificate with a negative serial number is trusted only if it is pinned.
func TestNegativeSerial(t *testing.T) {
	cert, ca := negativeSerial(t)
	sum := sha256.Sum256(cert.Certificate[0])
	url, _ := serveTLS(t, &tls.Config{Certificates: []tls.Certificate{cert}})
	for name, c := range map[string]struct {
		tls  providers.TLS
		kind fencing.FailureKind
	}{
		"pinned":      {providers.TLS{Fingerprint: hex.EncodeToString(sum[:])}, fencing.NoFailure},
		"other pin":   {providers.TLS{Fingerprint: strings.Repeat("0", 64)}, fencing.Untrusted},
		"its own CA":  {providers.TLS{CA: ca}, fencing.Untrusted},
		"not trusted": {providers.TLS{}, fencing.Untrusted},
	} {
		cfg, err := c.tls.Config(providers.Pins{})
		if err != nil {
			t.Fatal(err)
		}
		err = get(t, cfg, url)
		if err == nil && c.kind == fencing.NoFailure {
			continue
		}
		if kind, message := providers.ExplainHTTP(err); kind != c.kind || name == "its own CA" && !strings.Contains(message, "pin the fingerprint") {
			t.Errorf("%s: got %v (%s), want failure %q (with the advice to pin, if the CA matches)", name, kind, message, c.kind)
		}
	}
}

// negativeSerial returns a certificate with the serial number -1, and its PEM form. crypto/x509 refuses to create
// one, so this function patches the serial number 127 and signs the certificate again.
func negativeSerial(t *testing.T) (tls.Certificate, []byte) {
	t.Helper()
	cert, _, _ := certificate(t, func(c *x509.Certificate) { c.SerialNumber = big.NewInt(127) })
	var parts struct {
		TBS asn1.RawValue
		Alg pkix.AlgorithmIdentifier
		Sig asn1.BitString
	}
	if _, err := asn1.Unmarshal(cert.Certificate[0], &parts); err != nil {
		t.Fatal(err)
	}
	tbs := bytes.Replace(parts.TBS.FullBytes, []byte{2, 1, 127}, []byte{2, 1, 255}, 1)
	sum := sha256.Sum256(tbs)
	sig, err := ecdsa.SignASN1(rand.Reader, cert.PrivateKey.(*ecdsa.PrivateKey), sum[:])
	if err != nil {
		t.Fatal(err)
	}
	parts.TBS, parts.Sig = asn1.RawValue{FullBytes: tbs}, asn1.BitString{Bytes: sig, BitLength: 8 * len(sig)}
	der, err := asn1.Marshal(parts)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: cert.PrivateKey}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// rsaCertificate returns a certificate for cipher suites with RSA key exchange.
func rsaCertificate(t *testing.T) tls.Certificate {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), KeyUsage: x509.KeyUsageKeyEncipherment}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}
