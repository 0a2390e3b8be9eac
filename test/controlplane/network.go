package controlplane

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync"
)

// Network is a proxy between some nodes and the API server. Cutting it simulates a network
// partition.
type Network struct {
	listener net.Listener
	server   string

	mu    sync.Mutex
	cut   bool
	conns map[net.Conn]bool
	done  sync.WaitGroup
}

// NewNetwork starts a Network on loopback.
func (c *Cluster) NewNetwork() (*Network, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0") //nolint:noctx // it does not block
	if err != nil {
		return nil, err
	}
	n := &Network{listener: l, server: strings.TrimPrefix(c.config.Host, "https://"), conns: map[net.Conn]bool{}}
	n.done.Go(n.accept)
	return n, nil
}

// URL returns the API server's URL through the proxy.
func (n *Network) URL() string { return "https://" + n.listener.Addr().String() }

// Cut(true) closes all connections and refuses new ones, until Cut(false).
func (n *Network) Cut(on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = on
	if on {
		for conn := range n.conns {
			_ = conn.Close()
		}
	}
}

// Close stops the proxy.
func (n *Network) Close() {
	_ = n.listener.Close()
	n.Cut(true)
	n.done.Wait()
}

func (n *Network) accept() {
	for {
		conn, err := n.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			n.done.Go(func() { n.carry(conn) })
		}
	}
}

func (n *Network) carry(node net.Conn) {
	server, err := net.Dial("tcp", n.server) //nolint:noctx // loopback answers at once
	if err != nil {
		_ = node.Close()
		return
	}
	if !n.keep(node, server) {
		return
	}
	var both sync.WaitGroup
	for _, direction := range [][2]net.Conn{{node, server}, {server, node}} {
		both.Go(func() {
			_, _ = io.Copy(direction[0], direction[1]) // Any result ends the connection.
			_ = direction[0].Close()
			_ = direction[1].Close()
		})
	}
	both.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.conns, node)
	delete(n.conns, server)
}

// keep tracks the connections, or closes them if the network is cut.
func (n *Network) keep(conns ...net.Conn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range conns {
		n.conns[c] = true
		if n.cut {
			delete(n.conns, c)
			_ = c.Close()
		}
	}
	return !n.cut
}
