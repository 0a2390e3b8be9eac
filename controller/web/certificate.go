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

// GetCertificate gives the certificate for a connection, as tls.Config asks for it.
type GetCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)

// SelfSigned makes a certificate that nobody can verify: it keeps tokens from those who
// listen, not from somebody who answers in our place.
func SelfSigned(host string) (GetCertificate, error) {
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

// rereadEvery is how long a renewed certificate waits until it is used.
const rereadEvery = 10 * time.Second

// files are a certificate and its key on disk, which somebody else renews.
type keyPairFiles struct {
	certificate, key string
	log              *zap.Logger

	mu    sync.Mutex
	read  time.Time
	inUse *tls.Certificate
	// refused is what the log last said of the files; empty while they are good.
	lastError string
}

// FromFiles reads a certificate and its key, and reads them again from time to time. What
// cannot be used then is refused, and the old pair stays in use.
func FromFiles(certificate, key string, log *zap.Logger) (GetCertificate, error) {
	f := &keyPairFiles{certificate: certificate, key: key, log: log}
	if err := f.load(time.Now()); err != nil {
		return nil, err
	}
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return f.current(time.Now()), nil }, nil
}

// current looks at the files when a connection is made, and not for each of them.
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
