package kubelet

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"syscall"

	corev1 "k8s.io/api/core/v1"
)

// handshake connects to a kubelet, and returns no error if it answers in TLS. It sends no request and no credentials. certificate
// is a fingerprint, or empty if the kubelet has none.
func handshake(ctx context.Context, address netip.AddrPort) (certificate string, err error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address.String())
	if err != nil {
		return "", err
	}
	// Most kubelets have self-signed certificates, which are only compared.
	client := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	defer client.Close()
	err = client.HandshakeContext(ctx)
	if err != nil && !alerted(err) {
		return "", fmt.Errorf("%s accepts connections, but completes no TLS handshake: %w", address, err)
	}
	if chain := client.ConnectionState().PeerCertificates; len(chain) > 0 {
		certificate = fmt.Sprintf("%x", sha256.Sum256(chain[0].Raw))
	}
	return certificate, nil
}

// alerted reports whether the peer ended a handshake with a TLS alert, as a kubelet without a serving certificate does. The type
// of a received alert is not exported, so crypto/tls marks it only by this operation.
func alerted(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

// silent reports whether a handshake failed because nothing answered. A refusal or a stalled handshake shows a running
// kernel or a proxy, and a local error shows nothing.
func silent(err error) bool {
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "dial" {
		return false
	}
	// EAGAIN counts as a timeout, but means that local resources are exhausted.
	return op.Timeout() && !errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EHOSTUNREACH)
}

// refused reports whether a handshake failed in a way that shows a running kernel without a working kubelet: nothing listens, or
// the kernel accepted the connection and no response followed.
func refused(err error) bool {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	return errors.Is(err, context.DeadlineExceeded)
}

// addressOf returns where to probe a node's kubelet. Kubelets report their own addresses, so it accepts only a routable
// InternalIP that none of the other nodes has.
func addressOf(n *corev1.Node, nodes []*corev1.Node) (netip.AddrPort, error) {
	port := n.Status.DaemonEndpoints.KubeletEndpoint.Port
	if port <= 0 || port > math.MaxUint16 {
		return netip.AddrPort{}, errors.New("the Node reports no valid kubelet port")
	}
	for _, a := range n.Status.Addresses {
		ip := parseIP(a)
		shares := func(other *corev1.Node) bool {
			return other.Name != n.Name && slices.ContainsFunc(other.Status.Addresses, func(b corev1.NodeAddress) bool { return parseIP(b) == ip })
		}
		if ip.IsGlobalUnicast() && !slices.ContainsFunc(nodes, shares) {
			return netip.AddrPortFrom(ip, uint16(port)), nil
		}
	}
	return netip.AddrPort{}, errors.New("the Node has no unique InternalIP other than loopback or link-local addresses")
}

// parseIP returns an InternalIP, or the zero Addr.
func parseIP(a corev1.NodeAddress) netip.Addr {
	if a.Type != corev1.NodeInternalIP {
		return netip.Addr{}
	}
	ip, _ := netip.ParseAddr(a.Address) // It is zero on an error.
	return ip.Unmap().WithZone("")
}
