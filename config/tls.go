package config

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/textfile"
)

// Trust returns the TLS settings for verifying the provider's endpoints.
func (p *Provider) Trust() providers.TLS { return p.tls }

// MissingCAs returns an error for each CA that could not be read. The provider or channel that uses it trusts only
// pinned certificates. A CA in a Secret counts only after InCluster has tried to read it.
func (c *Configuration) MissingCAs() (errs []error) {
	for _, ca := range c.cas {
		if ca.err != nil && !errors.Is(ca.err, errNoCluster) {
			errs = append(errs, fmt.Errorf("the CA %w", ca.err))
		}
	}
	return errs
}

// validateTLS returns the TLS settings for a driver. If they are invalid it returns the zero value,
// so that the driver can still check its options.
func validateTLS(ctx context.Context, c *Configuration, t TLS, path string, p *problems) providers.TLS {
	before := len(p.found)
	if n := countTrue(t.CA != "", t.CASecret != nil, t.CAFile != "", t.Fingerprint != "" || t.RequireFingerprint, t.InsecureSkipVerify); n > 1 {
		p.add(path, `must have at most one of "ca", "caSecret", "caFile", "fingerprint" (or "requireFingerprint"), "insecureSkipVerify", but has %d`, n)
	}
	validateFingerprints(t.Fingerprint, t.NextFingerprint, path, p)
	out := providers.TLS{Fingerprint: t.Fingerprint, NextFingerprint: t.NextFingerprint, Insecure: t.InsecureSkipVerify, AllowRSAKeyExchange: t.AllowRSAKeyExchange}
	var ca loadedCA
	switch {
	case t.RequireFingerprint:
		out.RejectUnpinned = "verify and pin it with: nodefence pin --config FILE --from-cluster --write"
	case t.CA != "":
		ca.bundle, ca.err = parseCA("the value", []byte(t.CA))
		if ca.err != nil {
			p.add(join(path, "ca"), "%v", ca.err)
		}
	case t.CAFile != "":
		ca = c.env.loadCA(ctx, caSource{file: t.CAFile})
		c.cas = append(c.cas, ca)
		if ca.err != nil && (!c.env.workstation || !errors.Is(ca.err, fs.ErrNotExist)) {
			p.add(join(path, "caFile"), "%v", ca.err)
		}
	case t.CASecret != nil:
		s := t.CASecret
		s.Namespace = c.namespaceOr(s.Namespace)
		s.Key = cmp.Or(s.Key, "ca.crt")
		at := join(path, "caSecret")
		validateNamespace(s.Namespace, join(at, "namespace"), p)
		validateSecretName(s.Name, join(at, "name"), p)
		validateSecretKey(s.Key, join(at, "key"), p)
		// Like credentials, the Secret need not exist yet.
		ca = c.env.loadCA(ctx, caSource{secret: *s})
		c.cas = append(c.cas, ca)
	}
	if len(p.found) > before {
		return providers.TLS{}
	}
	out.CA = ca.bundle
	if ca.err != nil {
		out.CA = []byte("\n") // Not empty, so that a driver without TLS still rejects the setting.
		out.RejectUnpinned = "the CA " + ca.err.Error()
	}
	return out
}

func validateFingerprints(current, next, path string, p *problems) {
	for field, value := range map[string]string{"fingerprint": current, "nextFingerprint": next} {
		if _, err := providers.ParseFingerprint(value); value != "" && err != nil {
			p.add(join(path, field), "must be the SHA-256 fingerprint of a certificate: 64 hexadecimal digits, colons allowed")
		}
	}
	if current == "" && next != "" {
		p.add(join(path, "nextFingerprint"), "is set without fingerprint; rename it to fingerprint")
	}
}

// caSource is a file, or a key of a Secret.
type caSource struct {
	file   string
	secret SecretKeyReference
}

// loadedCA is the result of reading a caSource.
type loadedCA struct {
	caSource
	bundle []byte
	err    error
	// kept is set if bundle is from an earlier read, because the last one has failed.
	kept bool
}

// loadCA reads a CA. A Secret that has become unreadable keeps its last content, because the API server is
// most likely to be unavailable when a machine has failed.
func (e environment) loadCA(ctx context.Context, s caSource) loadedCA {
	ca := loadedCA{caSource: s}
	if s.file != "" {
		ca.bundle, ca.err = readCA(s.file)
		return ca
	}
	ca.bundle, ca.err = e.readCASecret(ctx, s.secret)
	for _, known := range e.known {
		if ca.err != nil && known.caSource == s && known.err == nil {
			known.kept = true
			return known
		}
	}
	return ca
}

func (e environment) readCASecret(ctx context.Context, s SecretKeyReference) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	source := CredentialSource{Secret: &SecretReference{Namespace: s.Namespace, Name: s.Name}}
	values, where, err := source.read(ctx, e.secrets, s.Key)
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	return parseCA(fmt.Sprintf("in %s, key %s,", where, s.Key), values[s.Key])
}

func readCA(name string) ([]byte, error) {
	if !absolute(name) {
		return nil, errors.New("must be an absolute path")
	}
	data, err := readFile(name, textfile.MaxPEM)
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	return parseCA(name, data)
}

// parseCA returns the text of a PEM bundle that contains only valid certificates. Anything else, such as a private
// key, is an error.
func parseCA(name string, data []byte) ([]byte, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	n := 0
	for rest := data; ; n++ {
		var block *pem.Block
		block, rest = pem.Decode(rest)
		if block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("%s contains a %s, but must contain only certificates", name, clip(block.Type))
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return nil, fmt.Errorf("%s: certificate %d cannot be read: %w", name, n+1, err)
		}
	}
	if n == 0 {
		return nil, fmt.Errorf("%s contains no PEM certificate", name)
	}
	return data, nil
}
