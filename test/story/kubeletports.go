package story

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

const kubeletPort = 10250

// kubeletRange is reserved for benchmarks (RFC 2544). nodefence probes no loopback address.
var kubeletRange = netip.MustParsePrefix("198.18.0.0/15")

// portState is how a kubelet's port fails. It names a set in portRules.
type portState string

const (
	silent   portState = "silent"
	refusing portState = "refusing"
)

const portRules = `table ip kubelets {
	set silent { type ipv4_addr; }
	set refusing { type ipv4_addr; }
	chain input {
		type filter hook input priority 0
		ip daddr @silent drop
		ip daddr @refusing meta l4proto tcp reject with tcp reset
	}
}`

// KubeletPorts answers TLS handshakes for a fleet's kubelets, each at its own address and with its own certificate.
type KubeletPorts struct {
	listener     net.Listener
	addresses    []netip.Addr
	certificates map[netip.Addr]*tls.Certificate
}

// ServeKubeletPorts sets up a new network namespace, in which the process must run, and serves the ports of count kubelets.
func ServeKubeletPorts(ctx context.Context, count int) (*KubeletPorts, error) {
	if existing, err := net.InterfaceAddrs(); err != nil || len(existing) > 0 {
		return nil, errors.Join(err, errors.New("the kubelets' ports need a new network namespace"))
	}
	routes := fmt.Sprintf("link set lo up\nroute add local %s dev lo src 127.0.0.1\n", kubeletRange)
	if err := errors.Join(feed(ctx, routes, "ip", "-batch", "-"), feed(ctx, portRules, "nft", "-f", "-")); err != nil {
		return nil, err
	}
	p := &KubeletPorts{certificates: map[netip.Addr]*tls.Certificate{}}
	for address := kubeletRange.Addr().Next(); len(p.addresses) < count; address = address.Next() {
		certificate, err := selfSigned()
		if err != nil {
			return nil, err
		}
		p.addresses, p.certificates[address] = append(p.addresses, address), certificate
	}
	var err error
	if p.listener, err = (&net.ListenConfig{}).Listen(ctx, "tcp4", fmt.Sprint(":", kubeletPort)); err != nil {
		return nil, err
	}
	go p.serve()
	return p, nil
}

// Close stops serving.
func (p *KubeletPorts) Close() { _ = p.listener.Close() }

func (p *KubeletPorts) serve() {
	config := &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		local, err := netip.ParseAddrPort(hello.Conn.LocalAddr().String())
		return p.certificates[local.Addr()], err
	}}
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return // closed
		}
		go func() {
			defer conn.Close()
			_, _ = io.Copy(io.Discard, tls.Server(conn, config)) // until the client leaves
		}()
	}
}

// report adds the port of the i-th kubelet to its Node.
func (p *KubeletPorts) report(i int, node *corev1.Node) {
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: p.addresses[i].String()}}
	node.Status.DaemonEndpoints.KubeletEndpoint.Port = kubeletPort
}

// checked returns what the periodic check would record about the port that a Node reports.
func (p *KubeletPorts) checked(node *corev1.Node) *v1alpha1.MachineKubelet {
	address := netip.MustParseAddr(node.Status.Addresses[0].Address)
	return &v1alpha1.MachineKubelet{
		BootID: node.Status.NodeInfo.BootID, Address: netip.AddrPortFrom(address, kubeletPort).String(),
		Certificate: fmt.Sprintf("%x", sha256.Sum256(p.certificates[address].Certificate[0])),
	}
}

// fail makes the port of the i-th kubelet drop or refuse connections, if the fleet has ports.
func (p *KubeletPorts) fail(ctx context.Context, i int, state portState) error {
	if p == nil {
		return nil
	}
	return feed(ctx, fmt.Sprintf("add element ip kubelets %s { %s }", state, p.addresses[i]), "nft", "-f", "-")
}

func selfSigned() (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return &tls.Certificate{Certificate: [][]byte{certificate}, PrivateKey: key}, err
}

// feed runs a program with a script on its standard input.
func feed(ctx context.Context, script, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}
