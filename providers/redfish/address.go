package redfish

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/hostport"
)

var errAddress = errors.New("use a host, host:port or an https URL without a path, such as bmc-1.example.com or https://[2001:db8::1]:8443")

// parseAddress returns the base URL for Machine.Address. Its errors never quote the address, which
// may contain a password.
func parseAddress(address string, insecure bool) (string, error) {
	scheme := "https"
	if strings.Contains(address, "://") {
		u, err := url.Parse(address)
		switch {
		case err != nil:
			return "", fmt.Errorf("the address is not a valid URL: %w", errAddress)
		case u.User != nil:
			return "", errors.New("the address contains credentials; move them to the Secret")
		case u.Scheme == "http" && !insecure:
			return "", errors.New("the address is an http URL, so the password would be sent unencrypted; use https, or accept the risk with tls.insecureSkipVerify")
		case u.Scheme != "https" && u.Scheme != "http":
			return "", fmt.Errorf("the address has a scheme other than https: %w", errAddress)
		case u.Path != "" && u.Path != "/", u.RawQuery != "", u.Fragment != "", u.Opaque != "":
			return "", fmt.Errorf("the address has a path, but services behind a path prefix are not supported; put the ComputerSystem's path in `system`: %w", errAddress)
		}
		scheme, address = u.Scheme, u.Host
	}
	host, port, err := hostport.Split(address)
	if err != nil {
		return "", fmt.Errorf("%w: %w", err, errAddress)
	}
	if strings.Contains(host, ":") {
		host = "[" + strings.ReplaceAll(host, "%", "%25") + "]"
	}
	base := strings.TrimSuffix(scheme+"://"+host+":"+port, ":")
	if _, err := url.Parse(base); err != nil {
		return "", fmt.Errorf("the address has an invalid host: %w", errAddress)
	}
	return base, nil
}

func checkAddress(address string) error {
	_, err := parseAddress(address, true)
	return err
}

// CheckAddress returns an error if the address is malformed, or uses plain HTTP without permission.
func (d *driver) CheckAddress(address string) error {
	_, err := parseAddress(address, d.tls.Insecure)
	return err
}

var plainHTTP = providers.Weakness{
	Name:    "PlainHTTP",
	Message: "the address is an http URL, so the password is sent unencrypted",
	Remedy:  "use https, and pin the certificate that `nodefence pin` prints",
}

// Audit returns the weaknesses of the address and the TLS settings. It sends no request.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	base, err := parseAddress(m.Address, d.tls.Insecure)
	if err != nil {
		return nil, d.adapter.Fail(m, "check for weaknesses", providers.Problemf(fencing.Misconfigured, "%v", err))
	}
	if strings.HasPrefix(base, "http:") {
		return []providers.Weakness{plainHTTP}, nil
	}
	return d.tls.Weaknesses(m), nil
}

// TLSEndpoint returns the host:port of an address.
func (d *driver) TLSEndpoint(address string) (string, error) {
	base, err := parseAddress(address, d.tls.Insecure)
	if err != nil {
		return "", err
	}
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "https" {
		return "", errors.New("the address is an http URL, which has no certificate")
	}
	return hostport.WithPort(u.Host, 443)
}
