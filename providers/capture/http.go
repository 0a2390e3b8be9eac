package capture

import (
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"io"
	"log"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers"
)

// replayCredentials are the credentials of every replayed machine.
var replayCredentials = providers.Credentials{Username: "fence", Password: "played"}

// httpEndpoint serves a capture's responses, and 404 for any other request.
type httpEndpoint struct {
	answers     map[string]Answer
	server      *http.Server
	address     string
	fingerprint string

	mu       sync.Mutex
	requests []string
}

func serveHTTP(c *Capture) (endpoint, error) {
	cert, err := selfSigned()
	if err != nil {
		return nil, err
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12})
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(cert.Certificate[0])
	e := &httpEndpoint{answers: c.Answers, address: l.Addr().String(), fingerprint: hex.EncodeToString(sum[:])}
	e.server = &http.Server{Handler: e, ReadHeaderTimeout: replayTimeout, ErrorLog: log.New(io.Discard, "", 0)}
	go func() { _ = e.server.Serve(l) }()
	return e, nil
}

// ServeHTTP responds to one request. A trailing slash is ignored unless the capture has both paths.
func (e *httpEndpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	request := r.Method + " " + r.URL.EscapedPath()
	e.mu.Lock()
	e.requests = append(e.requests, request)
	e.mu.Unlock()
	a, ok := e.answers[request]
	if !ok {
		a, ok = e.answers[strings.TrimSuffix(request, "/")]
	}
	switch {
	case !ok && r.Method == http.MethodDelete:
		a = Answer{Status: http.StatusNoContent} // a logout, which captures do not include
	case !ok:
		a = Answer{Status: http.StatusNotFound}
	case a.Silent:
		<-r.Context().Done()
		return
	}
	for name, value := range a.Needs {
		if r.Header.Get(name) != value {
			a = Answer{Status: http.StatusPreconditionRequired}
		}
	}
	a.send(w)
}

func (a Answer) send(w http.ResponseWriter) {
	body := []byte(a.Text)
	if a.Body != nil {
		body = a.Body
		w.Header().Set("Content-Type", "application/json")
	}
	for name, value := range a.Header {
		w.Header().Set(name, value)
	}
	if a.Status != 0 {
		w.WriteHeader(a.Status)
	}
	if w.Header().Get("Content-Encoding") == "gzip" {
		z := gzip.NewWriter(w)
		defer func() { _ = z.Close() }()
		_, _ = z.Write(body)
		return
	}
	_, _ = w.Write(body)
}

func (e *httpEndpoint) machine() providers.Machine {
	return providers.Machine{Address: e.address, Credentials: replayCredentials, Fingerprint: e.fingerprint}
}

func (e *httpEndpoint) asked() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.requests)
}

// Close stops the server immediately.
func (e *httpEndpoint) Close() error { return e.server.Close() }

// selfSigned returns a new certificate for the driver to pin.
func selfSigned() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}
