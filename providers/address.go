package providers

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
)

// Addressed is a driver that can tell of an address by its form that it will not work.
type Addressed interface {
	// CheckAddress tells what is wrong with a Machine.Address, and asks nobody.
	CheckAddress(address string) error
}

// ServerAddress gives host and port of a Machine.Address that names an API over HTTPS: a host, host:port, or a URL
// without a path. port counts where it has none. The errors name the product and an example, and do not repeat the
// address: it may hold a password.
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
