package config

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"unicode"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/textfile"
)

// SecretGetter reads Secrets from the API server, or from a cache of it.
type SecretGetter interface {
	// Secret gives the data of a Secret. The error says what is wrong with it and
	// holds none of its values.
	Secret(ctx context.Context, namespace, name string) (map[string][]byte, error)
}

const (
	usernameKey = "username"
	passwordKey = "password"
	// doubtKey has what may have been misread in a file. No Secret can have a key with a blank.
	warningKey = "in doubt"
	// maxCredentials bounds a credentials file.
	maxCredentials = 64 << 10
)

// Credentials reads the provider's credentials, each time anew, so that a
// rotation counts from the next call. Errors say what is missing and where, and
// never a value (S13). The getter may be nil for a provider without a Secret.
func (p *Provider) Credentials(ctx context.Context, secrets SecretGetter) (providers.Credentials, error) {
	var document string
	if driver, ok := p.driver.(providers.Keyed); ok {
		document = driver.CredentialsKey()
	}
	c, err := p.From.credentials(ctx, secrets, document)
	if err != nil {
		return c, fmt.Errorf("provider %s: %w", p.Name, err)
	}
	return c, nil
}

// credentials gives user name and password, or the name of a document and the document; and
// nothing where no source is named: a driver then finds its own.
func (s CredentialSource) credentials(ctx context.Context, secrets SecretGetter, document string) (providers.Credentials, error) {
	if s == (CredentialSource{}) {
		return providers.Credentials{}, nil
	}
	values, where, err := s.read(ctx, secrets, document)
	if err == nil {
		values, err = decodeValues(values)
	}
	if err != nil {
		return providers.Credentials{}, fmt.Errorf("%s: %w", where, err)
	}
	if document != "" {
		if len(bytes.TrimSpace(values[document])) == 0 {
			return providers.Credentials{}, fmt.Errorf("%s: the key %s is missing or empty", where, document)
		}
		return providers.Credentials{Username: document, Password: string(values[document])}, nil
	}
	var c providers.Credentials
	if warning, ok := values[warningKey]; ok {
		c.Doubt = where + ", " + string(warning)
	}
	for _, v := range []struct {
		key string
		to  *string
	}{{usernameKey, &c.Username}, {passwordKey, &c.Password}} {
		*v.to, err = credentialValue(values, v.key)
		if err != nil {
			return providers.Credentials{}, fmt.Errorf("%s: %w", where, err)
		}
	}
	return c, nil
}

// String names the source.
func (s CredentialSource) String() string {
	switch {
	case s.Secret != nil:
		return fmt.Sprintf("the Secret %s/%s", s.Secret.Namespace, s.Secret.Name)
	case s.File != "":
		return "the file " + s.File
	}
	return "the directory " + s.Directory
}

// read gives the values by their keys. With the key of a document, a file is that document.
func (s CredentialSource) read(ctx context.Context, secrets SecretGetter, document string) (map[string][]byte, string, error) {
	if err := ctx.Err(); err != nil {
		return nil, s.String(), err
	}
	switch {
	case s.Secret != nil && secrets == nil:
		return nil, s.String(), errors.New("cannot read Secrets without a connection to the cluster")
	case s.Secret != nil:
		values, err := secrets.Secret(ctx, s.Secret.Namespace, s.Secret.Name)
		return values, s.String(), err
	case s.File != "":
		data, err := readFile(s.File, maxCredentials)
		if err != nil {
			return nil, s.String(), err
		}
		if document != "" {
			return map[string][]byte{document: data}, s.String(), nil
		}
		data, err = textfile.Decode(data)
		if err != nil {
			return nil, s.String(), err
		}
		values, err := parseCredentials(data)
		return values, s.String(), err
	}
	values := map[string][]byte{}
	keys := []string{usernameKey, passwordKey}
	if document != "" {
		keys = []string{document}
	}
	for _, k := range keys {
		data, err := readFile(filepath.Join(s.Directory, k), maxCredentials)
		if err != nil {
			return nil, s.String(), err
		}
		values[k] = data
	}
	return values, s.String(), nil
}

// decoded gives the values as they were meant: a Secret may have been made from files in any encoding.
func decodeValues(values map[string][]byte) (map[string][]byte, error) {
	out := make(map[string][]byte, len(values))
	for k, v := range values {
		text, err := textfile.Decode(v)
		if err != nil {
			return nil, fmt.Errorf("the key %s: %w", k, err)
		}
		out[k] = text
	}
	return out, nil
}

// clean gives one value without its trailing line break, which editors and
// `echo` leave behind.
func credentialValue(values map[string][]byte, k string) (string, error) {
	v, ok := values[k]
	if !ok {
		return "", fmt.Errorf("the key %s is missing", k)
	}
	v = bytes.TrimSuffix(bytes.TrimSuffix(v, []byte("\n")), []byte("\r"))
	switch {
	case len(v) == 0:
		return "", fmt.Errorf("the key %s is empty", k)
	case bytes.ContainsFunc(v, unicode.IsControl):
		return "", fmt.Errorf("the key %s contains a line break or another control character", k)
	}
	return string(v), nil
}
