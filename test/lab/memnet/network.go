// Package memnet is an in-memory network with TCP-like connections and UDP-like datagrams. It opens no socket, so real
// drivers and the lab's simulators can communicate in the virtual time of a testing/synctest bubble.
//
// Pass a listener to a simulator, and [Network.Dial] to a driver as its dialer. A host is the part of an address before the port.
package memnet

import (
	"context"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// These timeouts are those of Linux (TCP_TIMEOUT_INIT, TCP_RTO_MIN and TCP_RTO_MAX), and that of the product's dialer.
const (
	firstSYNRetry = time.Second
	minRetransmit = 200 * time.Millisecond
	maxRetransmit = 2 * time.Minute
	dialTimeout   = 30 * time.Second
)

// Network connects hosts. It is safe for concurrent use. Create and close it in the same bubble.
type Network struct {
	// mu also guards the state of every socket.
	mu        sync.Mutex
	listeners map[address]*listener
	datagrams map[address]*socket
	streams   map[*socket]bool
	down      map[string]bool
	blocked   map[[2]string]bool
	delay     map[string]time.Duration
	lastPort  int
}

// New returns a network without listeners.
func New() *Network {
	return &Network{
		listeners: map[address]*listener{}, datagrams: map[address]*socket{}, streams: map[*socket]bool{},
		down: map[string]bool{}, blocked: map[[2]string]bool{}, delay: map[string]time.Duration{},
	}
}

// address is a host and a port.
type address struct{ host, port string }

func parseAddress(s string) address {
	host, port, _ := net.SplitHostPort(s) // Nothing responds at an invalid address.
	return address{host, port}
}

func (a address) Network() string { return "memnet" }
func (a address) String() string  { return net.JoinHostPort(a.host, a.port) }

// SetDown sets whether all packets to and from a host are lost. Connections survive, and retransmit with exponential back-off.
func (n *Network) SetDown(host string, down bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down[host] = down
}

// SetBlocked is like SetDown, but affects only the packets between two hosts.
func (n *Network) SetBlocked(a, b string, blocked bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[[2]string{a, b}], n.blocked[[2]string{b, a}] = blocked, blocked
}

// SetDelay delays every packet to a host, which adds d to each round trip.
func (n *Network) SetDelay(host string, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay[host] = d
}

// DropConnections silently discards all further traffic on a host's open connections, like a firewall that has lost its state.
// New connections work.
func (n *Network) DropConnections(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for s := range n.streams {
		s.dropped = s.dropped || s.local.host == host || s.remote.host == host
	}
}

// CloseConnections closes a host's end of its open connections, as a restart does. A peer notices once the host is up.
func (n *Network) CloseConnections(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for s := range n.streams {
		if s.local.host == host {
			s.close()
		}
	}
}

// Close closes all listeners and connections, so that no goroutine remains blocked on one.
func (n *Network) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.listeners {
		l.close()
	}
	for _, s := range n.datagrams {
		s.close()
	}
	for s := range n.streams {
		s.close()
	}
}

// Listen returns a listener for one or more addresses. A connection's LocalAddr is the address that was dialed.
func (n *Network) Listen(first string, more ...string) net.Listener {
	const backlog = 4096
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &listener{network: n, address: parseAddress(first), pending: make(chan net.Conn, backlog)}
	n.listeners[l.address] = l
	for _, a := range more {
		n.listeners[parseAddress(a)] = l
	}
	return l
}

// ListenPacket returns a socket that receives the datagrams for an address.
func (n *Network) ListenPacket(at string) net.PacketConn {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := &socket{network: n, local: parseAddress(at)}
	n.datagrams[s.local] = s
	return s
}

// Dial is DialFrom for a host named "client".
func (n *Network) Dial(ctx context.Context, network, to string) (net.Conn, error) {
	return n.DialFrom(ctx, "client", network, to)
}

// DialFrom connects a host to an address. The network is "tcp" or "udp".
func (n *Network) DialFrom(ctx context.Context, host, network, to string) (net.Conn, error) {
	remote, timeout := parseAddress(to), time.After(dialTimeout)
	for wait := firstSYNRetry; ; wait *= 2 {
		s, err := n.connect(host, network, remote)
		if s != nil {
			return s, nil
		}
		if err == nil {
			select {
			case <-time.After(wait):
				continue
			case <-timeout:
				err = os.ErrDeadlineExceeded
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return nil, &net.OpError{Op: "dial", Net: network, Addr: remote, Err: err}
	}
}

// connect makes one attempt. It returns neither a socket nor an error if the attempt gets no response.
func (n *Network) connect(host, network string, remote address) (*socket, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastPort++
	s := &socket{network: n, local: address{host, strconv.Itoa(n.lastPort)}, remote: remote}
	l := n.listeners[remote]
	switch {
	case network == "udp":
		n.datagrams[s.local] = s
		return s, nil
	case n.separated(s.local, remote):
		return nil, nil
	case l == nil || l.closed || len(l.pending) == cap(l.pending):
		return nil, syscall.ECONNREFUSED
	}
	s.peer = &socket{network: n, local: remote, remote: s.local, peer: s}
	n.streams[s], n.streams[s.peer] = true, true
	l.pending <- s.peer
	return s, nil
}

func (n *Network) separated(a, b address) bool {
	return n.down[a.host] || n.down[b.host] || n.blocked[[2]string{a.host, b.host}]
}

type listener struct {
	network *Network
	address address
	pending chan net.Conn
	closed  bool
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	if c, ok := <-l.pending; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	l.close()
	return nil
}

func (l *listener) close() {
	if !l.closed {
		l.closed = true
		close(l.pending)
	}
}
