package web

import (
	"crypto/tls"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"
	"k8s.io/client-go/util/cert"

	"github.com/nodefence/nodefence/providers/textfile"
)

// certificateSource supplies the certificate for a TLS handshake.
type certificateSource func(*tls.ClientHelloInfo) (*tls.Certificate, error)

// selfSigned generates an unverifiable certificate. It protects tokens from eavesdropping, but not
// from an impersonated server.
func selfSigned(host string) (certificateSource, error) {
	const longerThanAnyProcess = 10 * 365 * 24 * time.Hour
	crt, key, err := cert.GenerateSelfSignedCertKeyWithOptions(cert.SelfSignedCertKeyOptions{Host: host, MaxAge: longerThanAnyProcess})
	if err != nil {
		return nil, fmt.Errorf("generate a certificate for %s: %w", host, err)
	}
	pair, err := tls.X509KeyPair(crt, key)
	if err != nil {
		return nil, fmt.Errorf("generate a certificate for %s: %w", host, err)
	}
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil }, nil
}

// rereadEvery is the longest delay before a renewed certificate is used.
const rereadEvery = 10 * time.Second

// keyPairFiles is a certificate and key on disk that another process renews.
type keyPairFiles struct {
	certificate, key string
	log              *zap.Logger

	mu    sync.Mutex
	read  time.Time
	inUse *tls.Certificate
	// lastError is the last error logged, or empty while the files are valid.
	lastError string
}

// certificateFromFiles loads a certificate and key, and reloads them periodically. If a reload fails, the
// previous pair stays in use.
func certificateFromFiles(certificate, key string, log *zap.Logger) (certificateSource, error) {
	f := &keyPairFiles{certificate: certificate, key: key, log: log}
	if err := f.load(time.Now()); err != nil {
		return nil, err
	}
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return f.current(time.Now()), nil }, nil
}

// current returns the certificate, reloading it at most once per rereadEvery.
func (f *keyPairFiles) current(now time.Time) *tls.Certificate {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.read) < rereadEvery {
		return f.inUse
	}
	err := f.load(now)
	if err != nil && err.Error() != f.lastError {
		f.lastError = err.Error()
		f.log.Error("cannot load the changed certificate; still using the previous one", zap.Error(err))
	}
	return f.inUse
}

func (f *keyPairFiles) load(now time.Time) error {
	f.read = now
	pair, err := textfile.KeyPair(f.certificate, f.key)
	if err != nil {
		return fmt.Errorf("load the certificate %s with the key %s: %w", f.certificate, f.key, err)
	}
	f.inUse = &pair
	f.lastError = ""
	return nil
}
