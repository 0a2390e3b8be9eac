package providers

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
)

// Addressed is a driver that can validate the syntax of an address.
type Addressed interface {
	// CheckAddress validates a Machine.Address without sending a request.
	CheckAddress(address string) error
}

// ServerAddress returns host:port for the address of an HTTPS API: a host, host:port, or a URL
// without a path. port is the default port. Errors name the product and an example, but never the
// address, which may contain a password.
func ServerAddress(address, port, product, example string) (string, error) {
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	advice := "use a host, host:port or an https URL without a path, such as " + example
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return "", fmt.Errorf("the address is not a valid URL: %s", advice)
	case u.User != nil:
		return "", errors.New("the address contains credentials; move them to the Secret")
	case u.Scheme != "https", u.Hostname() == "", strings.HasSuffix(u.Host, ":"), strings.Trim(u.Path, "/") != "", u.RawQuery != "", u.Fragment != "":
		return "", fmt.Errorf("the address is not valid for %s: %s", product, advice)
	case u.Port() != "":
		return u.Host, nil
	}
	return net.JoinHostPort(u.Hostname(), port), nil
}
