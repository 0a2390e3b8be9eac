package providers

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// TLS says how an endpoint proves that it is the right one. The zero value
// verifies against the system's roots.
type TLS struct {
	// CA is a PEM bundle that is used instead of the system's roots.
	CA []byte
	// Fingerprint pins the certificate instead (see Machine.Fingerprint).
	Fingerprint string
	// Insecure turns verification off. Only an explicit setting of the operator
	// may set it.
	Insecure bool
	// AllowRSAKeyExchange offers the cipher suites without forward secrecy, too: whoever has
	// recorded the traffic and later gets the endpoint's key can read the passwords in it.
	AllowRSAKeyExchange bool
}

// rsaKeyExchange are the suites that crypto/tls speaks and does not offer by itself, without those
// whose encryption is broken.
var rsaKeyExchange = []uint16{
	tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA,
}

// suitesWithRSA are those that are offered anyway, and rsaKeyExchange.
func suitesWithRSA() []uint16 {
	ids := slices.Clone(rsaKeyExchange)
	for _, s := range tls.CipherSuites() {
		ids = append(ids, s.ID)
	}
	return ids
}

// ErrFingerprint is the cause when an endpoint shows another certificate than
// the pinned one.
var ErrFingerprint = errors.New("the certificate does not match the pinned fingerprint")

// Config gives the client configuration for one machine: TLS 1.2 or newer, and
// the machine's own pin before the provider's settings.
func (t TLS) Config(m Machine) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.AllowRSAKeyExchange {
		cfg.CipherSuites = suitesWithRSA()
	}
	pin := t.Fingerprint
	if m.Fingerprint != "" {
		pin = m.Fingerprint
	}
	switch {
	case pin != "":
		want, err := ParseFingerprint(pin)
		if err != nil {
			return nil, err
		}
		// Verification by the roots is replaced by the comparison with the pin,
		// which is stricter: exactly one certificate passes.
		cfg.InsecureSkipVerify = true
		cfg.VerifyConnection = func(s tls.ConnectionState) error { return checkPin(s, want) }
	case t.Insecure:
		cfg.InsecureSkipVerify = true
	case len(t.CA) > 0:
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(t.CA) {
			return nil, errors.New("the CA bundle contains no PEM certificate")
		}
		cfg.VerifyConnection = checkSerials
	default:
		cfg.VerifyConnection = checkSerials
	}
	return cfg, nil
}

// errNegativeSerial is the cause when a certificate that is not pinned is no valid one.
var errNegativeSerial = errors.New("the certificate's serial number is negative")

// checkSerials refuses what crypto/x509 would refuse if go.mod did not have it read such
// certificates: some BMCs make them for themselves, and one that is pinned proves as much as any.
func checkSerials(s tls.ConnectionState) error {
	for _, cert := range s.PeerCertificates {
		if cert.SerialNumber.Sign() < 0 {
			return errNegativeSerial
		}
	}
	return nil
}

func checkPin(s tls.ConnectionState, want []byte) error {
	if len(s.PeerCertificates) == 0 {
		return fmt.Errorf("%w: the endpoint presented none", ErrFingerprint)
	}
	got := sha256.Sum256(s.PeerCertificates[0].Raw)
	if !bytes.Equal(got[:], want) {
		return fmt.Errorf("%w: it has SHA-256 %x", ErrFingerprint, got)
	}
	return nil
}

// TrustedUntil is when a verified connection's trust ends: with the first certificate
// that expires in the chain that lasts longest. It is zero where the date of no
// certificate counts, as with a pinned one.
func TrustedUntil(s *tls.ConnectionState) (until time.Time) {
	if s == nil {
		return time.Time{}
	}
	for _, chain := range s.VerifiedChains {
		var end time.Time
		for _, cert := range chain {
			if end.IsZero() || cert.NotAfter.Before(end) {
				end = cert.NotAfter
			}
		}
		if end.After(until) {
			until = end
		}
	}
	return until
}

// ParseFingerprint reads the SHA-256 of a certificate: 64 hexadecimal digits,
// colons allowed, in any case.
func ParseFingerprint(s string) ([]byte, error) {
	b, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(s), ":", ""))
	if err != nil || len(b) != sha256.Size {
		return nil, fmt.Errorf("%q is not a SHA-256 fingerprint: use 64 hexadecimal digits, with or without colons", s)
	}
	return b, nil
}
