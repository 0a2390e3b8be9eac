package providers

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
)

// Certified is a driver whose machines prove themselves with a certificate.
type Certified interface {
	// TLSEndpoint gives host and port at which a machine's address is served.
	TLSEndpoint(address string) (string, error)
}

// HostKeyed is a driver whose endpoints may prove themselves with the key of an SSH host. Fingerprints are as
// ssh-keygen prints them, SHA256:….
type HostKeyed interface {
	// ShownHostKey connects, and tells of the key that the host shows. It is not trusted: nobody logs in.
	ShownHostKey(ctx context.Context, address string) (kind, fingerprint string, err error)
	// PinnedHostKeys gives the configured fingerprints by address, to be read only; none where it takes more than
	// these and a password to reach the machines.
	PinnedHostKeys() map[string]string
}

// ShownCertificates connects and gives the certificates that the endpoint shows, its own
// first. They are looked at and not trusted: after the handshake nothing is sent.
func ShownCertificates(ctx context.Context, endpoint string) ([]*x509.Certificate, error) {
	var shown []*x509.Certificate
	cfg := &tls.Config{
		MinVersion:         tls.VersionTLS12, // as for every driver (TLS.Config)
		CipherSuites:       suitesWithRSA(),  // nothing secret is sent
		InsecureSkipVerify: true,
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error {
			for _, der := range raw {
				cert, err := x509.ParseCertificate(der)
				if err != nil {
					return err
				}
				shown = append(shown, cert)
			}
			return nil
		},
	}
	conn, err := (&tls.Dialer{Config: cfg}).DialContext(ctx, "tcp", endpoint)
	if err == nil {
		_ = conn.Close()
	}
	// An endpoint that wants a certificate of ours ends the handshake after it has
	// shown its own, which is all that is asked for.
	if len(shown) > 0 {
		return shown, nil
	}
	return nil, noCertificate(ctx, err)
}

// noCertificate says why nothing was shown.
func noCertificate(ctx context.Context, err error) error {
	var noTLS tls.RecordHeaderError
	var alert tls.AlertError
	var op *net.OpError
	switch {
	case err == nil:
		return errors.New("the endpoint presented no certificate")
	case errors.As(err, &noTLS):
		return fmt.Errorf("the endpoint does not use TLS; check whether this is a plain HTTP port: %w", err)
	case ctx.Err() != nil:
		return fmt.Errorf("the endpoint did not present a certificate in time: %w", ctx.Err())
	case errors.As(err, &alert), errors.As(err, &op) && op.Op == "remote error":
		return fmt.Errorf("the endpoint ended the handshake without presenting a certificate; it may have none, or support only TLS 1.1 or older: %w", err)
	}
	return err
}

// FingerprintOf is the certificate's SHA-256, as Machine.Fingerprint takes it.
func FingerprintOf(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return hex.EncodeToString(sum[:])
}
