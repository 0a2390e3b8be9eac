// Package hostport parses the address of a BMC. Its errors never quote the address, which may
// contain a password.
package hostport

import (
	"cmp"
	"errors"
	"net"
	"strconv"
	"strings"
)

// Split returns the host and the optional port of an address. An IPv6 address needs brackets only
// if a port follows.
func Split(address string) (host, port string, err error) {
	host = address
	switch {
	case address == "":
		return "", "", errors.New("the address is empty")
	case strings.Contains(address, "://"):
		return "", "", errors.New("the address must be a host or host:port (URLs are not accepted)")
	case isIP(address):
	case strings.HasPrefix(address, "[") && strings.HasSuffix(address, "]") && isIP(address[1:len(address)-1]):
		host = address[1 : len(address)-1]
	case strings.Contains(address, ":"):
		if host, port, err = net.SplitHostPort(address); err != nil {
			return "", "", errors.New("the address is not a valid host or host:port")
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return "", "", errors.New("the address has an invalid port")
		}
	}
	invalid := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`/@?#\[]`, r) }
	if host == "" || strings.ContainsFunc(host, invalid) || strings.Contains(host, ":") && !isIP(host) {
		return "", "", errors.New("the address has an invalid host")
	}
	return host, port, nil
}

// WithPort returns address as host:port, using defaultPort if it has no port.
func WithPort(address string, defaultPort int) (string, error) {
	host, port, err := Split(address)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(host, cmp.Or(port, strconv.Itoa(defaultPort))), nil
}

// isIP reports whether host is an IP address, with or without a zone.
func isIP(host string) bool {
	host, _, _ = strings.Cut(host, "%")
	return net.ParseIP(host) != nil
}
