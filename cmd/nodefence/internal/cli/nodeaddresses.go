package cli

import (
	"io"
	"net"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// NodeAddresses maps the Nodes' own names and addresses to the Nodes' names.
type NodeAddresses map[string]string

// AddressesOf returns the addresses of the nodes.
func AddressesOf(nodes []corev1.Node) NodeAddresses {
	all := NodeAddresses{}
	for i := range nodes {
		n := &nodes[i]
		all[canonicalHost(n.Name)] = n.Name
		for _, a := range n.Status.Addresses {
			all[canonicalHost(a.Address)] = n.Name
		}
	}
	return all
}

// Owner returns the Node whose own address is the host of a BMC's address, or "". It also reports whether the address has a port.
func (all NodeAddresses) Owner(address string) (node string, hasPort bool) {
	if _, rest, isURL := strings.Cut(address, "://"); isURL {
		address = rest
	}
	address, _, _ = strings.Cut(address, "/")
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	if host == "" {
		return "", false
	}
	return all[canonicalHost(host)], err == nil
}

// WarnAboutNodeAddresses warns about BMC addresses that are Nodes' own, if there are any.
func WarnAboutNodeAddresses(errs io.Writer, addresses []string) {
	if len(addresses) > 0 {
		PrintWrapped(errs, "warning: each of these BMC addresses is a Node's own address, which is right only for an emulator or Intel AMT: %s", JoinNames(addresses))
	}
}

func canonicalHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}
