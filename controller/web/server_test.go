package web

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
)

// writeKeyPair writes a self-signed certificate for name, and its key.
func writeKeyPair(t *testing.T, crtFile, keyFile, name string) {
	t.Helper()
	crt, key, err := cert.GenerateSelfSignedCertKey(name, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for file, body := range map[string][]byte{crtFile: crt, keyFile: key} {
		if err := os.WriteFile(file, body, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func nameOf(t *testing.T, c *tls.Certificate) string {
	t.Helper()
	leaf, err := x509.ParseCertificate(c.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	return leaf.DNSNames[0]
}

// TestCertificateIsReadAgain checks that a renewed certificate is used after rereadEvery, and that an invalid key pair
// is ignored and logged once.
func TestCertificateIsReadAgain(t *testing.T) {
	crt, key := filepath.Join(t.TempDir(), "tls.crt"), filepath.Join(t.TempDir(), "tls.key")
	core, logs := observer.New(zap.InfoLevel)
	if _, err := certificateFromFiles(crt, key, zap.New(core)); err == nil {
		t.Error("got no error for missing files")
	}
	writeKeyPair(t, crt, key, "first")
	now := time.Now()
	f := &keyPairFiles{certificate: crt, key: key, log: zap.New(core)}
	if err := f.load(now); err != nil {
		t.Fatal(err)
	}
	writeKeyPair(t, crt, key, "second")
	if name := nameOf(t, f.current(now.Add(rereadEvery-time.Second))); name != "first" {
		t.Errorf("before rereadEvery: got certificate %s, want first", name)
	}
	now = now.Add(rereadEvery)
	if name := nameOf(t, f.current(now)); name != "second" {
		t.Errorf("after the renewal: got certificate %s, want second", name)
	}
	writeKeyPair(t, crt, filepath.Join(t.TempDir(), "other.key"), "third")
	for range 3 {
		now = now.Add(rereadEvery)
		if name := nameOf(t, f.current(now)); name != "second" {
			t.Errorf("with a mismatched key: got certificate %s, want second", name)
		}
	}
	if logs.Len() != 1 {
		t.Errorf("got %d log entries, want 1", logs.Len())
	}
	writeKeyPair(t, crt, key, "fourth")
	if name := nameOf(t, f.current(now.Add(rereadEvery))); name != "fourth" {
		t.Errorf("after the files were fixed: got certificate %s, want fourth", name)
	}
}

// TestTLS checks that certificate files are used even on a loopback address, and that TLS 1.2 is the minimum version.
func TestTLS(t *testing.T) {
	crt, key := filepath.Join(t.TempDir(), "tls.crt"), filepath.Join(t.TempDir(), "tls.key")
	writeKeyPair(t, crt, key, "nodefence.example")
	s := serve(t, Options{Address: "127.0.0.1:0", CertFile: crt, KeyFile: key})
	for version, want := range map[uint16]bool{tls.VersionTLS11: false, tls.VersionTLS12: true, tls.VersionTLS13: true} {
		c, err := tls.Dial("tcp", s.at(), &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS10, MaxVersion: version}) //nolint:gosec // that is the test
		if (err == nil) != want {
			t.Errorf("%s: got error %v, want accepted: %t", tls.VersionName(version), err, want)
		}
		if err != nil {
			continue
		}
		if name := c.ConnectionState().PeerCertificates[0].DNSNames[0]; name != "nodefence.example" {
			t.Errorf("the certificate is for %s, want nodefence.example", name)
		}
		_ = c.Close()
	}
}

func TestListenRefuses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for want, o := range map[string]Options{
		"both files or neither":  {Address: ":0", CertFile: "x"},
		"no such file":           {Address: "127.0.0.1:0", CertFile: "/nonexistent/x", KeyFile: "/nonexistent/y"},
		"missing port":           {Address: "127.0.0.1"},
		"address already in use": {Address: taken.Addr().String()},
	} {
		o.Cluster, o.Log = &rest.Config{Host: "http://127.0.0.1:1"}, zap.NewNop()
		if _, err := Listen(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got error %v, want %q", o.Address, err, want)
		}
	}
}

func TestProfilesStayLocal(t *testing.T) {
	for _, address := range []string{":0", "0.0.0.0:0", "[::]:0", "192.0.2.1:0"} {
		if _, err := ListenProfiles(t.Context(), address, zap.NewNop()); err == nil || !strings.Contains(err.Error(), "not a loopback address") {
			t.Errorf("%s: got error %v, want it refused as not a loopback address", address, err)
		}
	}
	profiles, err := ListenProfiles(t.Context(), "127.0.0.1:0", zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	defer profiles.listener.Close()
	for handler, want := range map[http.Handler]int{profiles.handler: http.StatusOK, serve(t, Options{Address: "127.0.0.1:0"}).handler: http.StatusUnauthorized} {
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/debug/pprof/heap", nil))
		if answer.Code != want {
			t.Errorf("status %d, want %d", answer.Code, want)
		}
	}
}

// TestOneClientCannotTakeAllConnections checks that a client with many connections does not lock others out, and loses its own
// oldest connections.
func TestOneClientCannotTakeAllConnections(t *testing.T) {
	s := serve(t, Options{Address: "127.0.0.1:0"})
	from := func(address string) *net.Dialer {
		return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	}
	kubelet := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: from("127.0.0.2").DialContext}}
	probe := func() {
		t.Helper()
		res, err := kubelet.Get(s.url("/healthz"))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
		if res.StatusCode != http.StatusOK {
			t.Errorf("probe: got status %d, want 200", res.StatusCode)
		}
	}
	probe()
	held := make([]net.Conn, 4*maxConnections)
	for i := range held {
		c, err := from("127.0.0.3").DialContext(t.Context(), "tcp", s.at())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		held[i] = c
	}
	probe()
	for i, open := range map[int]bool{0: false, len(held) - 1: true} {
		wait := time.Minute
		if open {
			wait = 300 * time.Millisecond
		}
		_ = held[i].SetReadDeadline(time.Now().Add(wait))
		_, err := held[i].Read(make([]byte, 1))
		if timedOut := errors.Is(err, os.ErrDeadlineExceeded); timedOut != open {
			t.Errorf("connection %d: got read error %v, want open: %t", i, err, open)
		}
	}
}

// TestServeEnds checks that shutdown finishes despite requests in flight, and leaks no goroutine.
func TestServeEnds(t *testing.T) {
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) })
	for _, name := range []string{"/metrics", "/healthz"} {
		arrived, release := make(chan struct{}, 2), make(chan struct{})
		s := serve(t, Options{Address: ":0", Pages: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			arrived <- struct{}{}
			<-release
		})})
		s.api.misbehave = func(_ http.ResponseWriter, r *http.Request, _, _ string) bool {
			arrived <- struct{}{}
			<-r.Context().Done()
			return true
		}
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			req, err := http.NewRequest(http.MethodGet, s.url(name), nil)
			if err != nil {
				t.Error(err)
				return
			}
			req.Header.Set("Authorization", "Bearer "+readerToken)
			if res, err := s.client.Do(req); err == nil {
				_ = res.Body.Close()
			}
		}()
		<-arrived
		if err := s.stop(); err != nil { // A shutdown that waits for the request never returns.
			t.Error(err)
		}
		<-answered
		close(release)
	}
}
