package redfish

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

var plainHTTP = providers.Weakness{
	Name:    "PlainHTTP",
	Message: "the address is an http URL, so the password is sent unencrypted",
	Remedy:  "use https, and pin the certificate that `nodefence pin` prints",
}

// Audit looks at the settings alone: what protects the way to a Redfish service is its
// certificate. What the account may do, Survey tells.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	e, err := parseAddress(m.Address, d.tls.Insecure)
	if err != nil {
		return nil, d.front.Fail(m, "check for weaknesses", providers.Problemf(fencing.Misconfigured, "%v", err))
	}
	if strings.HasPrefix(e.base, "http:") {
		return []providers.Weakness{plainHTTP}, nil
	}
	return d.tls.Weaknesses(m), nil
}

// TLSEndpoint gives host and port of an address.
func (d *driver) TLSEndpoint(address string) (string, error) {
	e, err := parseAddress(address, d.tls.Insecure)
	if err != nil {
		return "", err
	}
	u, err := url.Parse(e.base)
	switch {
	case err != nil:
		return "", err
	case u.Scheme != "https":
		return "", errors.New("the address is an http URL, which has no certificate")
	case u.Port() == "":
		return net.JoinHostPort(u.Hostname(), "443"), nil
	}
	return net.JoinHostPort(u.Hostname(), u.Port()), nil
}
