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

// TLSDriver is a driver whose endpoints authenticate with a TLS certificate.
type TLSDriver interface {
	// TLSEndpoint returns the host and port that serve a machine's address.
	TLSEndpoint(address string) (string, error)
}

// SSHDriver is a driver whose endpoints can authenticate with an SSH host key. Fingerprints have
// ssh-keygen's format, SHA256:….
type SSHDriver interface {
	// ShownHostKey returns the key that the host presents. It does not trust the key or log in.
	ShownHostKey(ctx context.Context, address string) (kind, fingerprint string, err error)
	// PinnedHostKeys returns the configured fingerprints by address. The map is read-only, and
	// empty if fingerprints and a password are not enough to reach the machines.
	PinnedHostKeys() map[string]string
}

// ShownCertificates returns the certificates that the endpoint presents, leaf first. It does not
// verify them, and sends nothing after the handshake.
func ShownCertificates(ctx context.Context, endpoint string) ([]*x509.Certificate, error) {
	var shown []*x509.Certificate
	cfg := &tls.Config{
		MinVersion:         tls.VersionTLS12, // as in TLS.Config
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
	// An endpoint that requires a client certificate aborts the handshake, but only after
	// presenting its own.
	if len(shown) > 0 {
		return shown, nil
	}
	return nil, explainNoCertificate(ctx, err)
}

// explainNoCertificate explains why the endpoint presented no certificate.
func explainNoCertificate(ctx context.Context, err error) error {
	var noTLS tls.RecordHeaderError
	var alert tls.AlertError
	var op *net.OpError
	switch {
	case err == nil:
		return errors.New("the endpoint presented no certificate")
	case errors.As(err, &noTLS):
		return fmt.Errorf("the endpoint does not use TLS; if this is a plain HTTP port, write the configuration by hand, with an http:// address and tls.insecureSkipVerify, which sends the password unencrypted: %w", err)
	case isOldTLS(err):
		return fmt.Errorf("%s: %w", oldTLS, err)
	case ctx.Err() != nil:
		return fmt.Errorf("the endpoint did not present a certificate in time: %w", ctx.Err())
	case errors.As(err, &alert), errors.As(err, &op) && op.Op == "remote error":
		return fmt.Errorf("the endpoint ended the handshake without presenting a certificate; it may have none, or support only TLS 1.1 or older: %w", err)
	}
	return err
}

// FingerprintOf returns the certificate's SHA-256 in the format of Machine.Fingerprint.
func FingerprintOf(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return hex.EncodeToString(sum[:])
}
