package providers

import (
	"bytes"
	"cmp"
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

// TLS configures how an endpoint is verified. The zero value uses the system's roots.
type TLS struct {
	// CA is a PEM bundle that is used instead of the system's roots.
	CA []byte
	// Fingerprint and NextFingerprint pin the certificate instead, like those of a Machine.
	Fingerprint, NextFingerprint string
	// RejectUnpinned, if set, rejects every certificate that is not pinned. It is the cause or the remedy to report.
	RejectUnpinned string
	// Insecure disables verification. Only explicit configuration may set it.
	Insecure bool
	// AllowRSAKeyExchange also offers cipher suites without forward secrecy. An attacker who
	// records the traffic and later obtains the endpoint's key can then read the passwords.
	AllowRSAKeyExchange bool
}

// rsaKeyExchange lists the RSA suites that crypto/tls supports but does not offer by default,
// except those with broken ciphers.
var rsaKeyExchange = []uint16{
	tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA,
}

// suitesWithRSA returns the default suites and rsaKeyExchange.
func suitesWithRSA() []uint16 {
	ids := slices.Clone(rsaKeyExchange)
	for _, s := range tls.CipherSuites() {
		ids = append(ids, s.ID)
	}
	return ids
}

// ErrFingerprint is the cause when the presented certificate is not the pinned one.
var ErrFingerprint = errors.New("the certificate does not match the pinned fingerprint")

// Pins holds the fingerprints of the certificates that an endpoint may present. The zero value pins none.
type Pins struct{ Current, Next string }

// Pins returns the machine's own pins.
func (m Machine) Pins() Pins { return Pins{m.Fingerprint, m.NextFingerprint} }

// Pins returns the pins that apply to a machine: its own, or else the provider's.
func (t TLS) Pins(own Pins) Pins { return cmp.Or(own, Pins{t.Fingerprint, t.NextFingerprint}) }

// List returns the fingerprints that are set.
func (p Pins) List() []string {
	return slices.DeleteFunc([]string{p.Current, p.Next}, func(pin string) bool { return pin == "" })
}

// Config returns the client configuration for one machine, with TLS 1.2 or newer. The machine's own pins
// override the provider's settings.
func (t TLS) Config(own Pins) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.AllowRSAKeyExchange {
		cfg.CipherSuites = suitesWithRSA()
	}
	switch pins := t.Pins(own).List(); {
	case len(pins) > 0:
		var want [][]byte
		for _, text := range pins {
			sum, err := ParseFingerprint(text)
			if err != nil {
				return nil, err
			}
			want = append(want, sum)
		}
		// The pin replaces chain verification and is stricter: only the pinned certificates pass.
		cfg.InsecureSkipVerify = true
		cfg.VerifyConnection = func(s tls.ConnectionState) error { return checkPin(s, want) }
	case t.RejectUnpinned != "":
		cfg.InsecureSkipVerify = true // Otherwise the error of the chain would hide this one.
		cfg.VerifyConnection = func(tls.ConnectionState) error { return unpinnedError(t.RejectUnpinned) }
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

// unpinnedError is the cause when TLS.RejectUnpinned applies.
type unpinnedError string

func (e unpinnedError) Error() string { return "the certificate is not pinned; " + string(e) }

// errNegativeSerial is the cause when an unpinned certificate has a negative serial number.
var errNegativeSerial = errors.New("the certificate's serial number is negative")

// checkSerials restores the check that go.mod disables in crypto/x509. Some BMCs generate
// certificates with negative serial numbers, which are acceptable only if pinned.
func checkSerials(s tls.ConnectionState) error {
	for _, cert := range s.PeerCertificates {
		if cert.SerialNumber.Sign() < 0 {
			return errNegativeSerial
		}
	}
	return nil
}

func checkPin(s tls.ConnectionState, want [][]byte) error {
	if len(s.PeerCertificates) == 0 {
		return fmt.Errorf("%w: the endpoint presented none", ErrFingerprint)
	}
	got := sha256.Sum256(s.PeerCertificates[0].Raw)
	if !slices.ContainsFunc(want, func(sum []byte) bool { return bytes.Equal(got[:], sum) }) {
		return fmt.Errorf("%w: it has SHA-256 %x", ErrFingerprint, got)
	}
	return nil
}

// TrustedUntil returns the first expiry in the longest-lived verified chain. It is zero if no chain
// was verified, as with a pinned certificate.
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

// ParseFingerprint parses a certificate's SHA-256: 64 hexadecimal digits in either case, with
// optional colons.
func ParseFingerprint(s string) ([]byte, error) {
	b, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(s), ":", ""))
	if err != nil || len(b) != sha256.Size {
		return nil, fmt.Errorf("%q is not a SHA-256 fingerprint: use 64 hexadecimal digits, with or without colons", s)
	}
	return b, nil
}
