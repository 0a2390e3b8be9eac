package web

import (
	"net"
	"slices"
	"sync"
)

// fairListener limits open connections without blocking new ones. At the limit, the client with the
// most connections loses its oldest. No client can therefore lock out the kubelet, which kills a
// controller whose probe fails.
type fairListener struct {
	net.Listener
	limit int
	mu    sync.Mutex
	// open lists the connections, oldest first.
	open []*fairConn
}

type fairConn struct {
	net.Conn
	client string
	from   *fairListener
}

// Accept waits for the next connection.
func (l *fairListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	client, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	next := &fairConn{Conn: c, client: client, from: l}
	if oldest := l.add(next); oldest != nil {
		_ = oldest.Close()
	}
	return next, nil
}

// add registers a connection and returns the one to close for it, if any.
func (l *fairListener) add(next *fairConn) *fairConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = append(l.open, next)
	if len(l.open) <= l.limit {
		return nil
	}
	count := map[string]int{}
	busiest := next.client
	for _, c := range l.open {
		count[c.client]++
		if count[c.client] > count[busiest] {
			busiest = c.client
		}
	}
	return l.open[slices.IndexFunc(l.open, func(c *fairConn) bool { return c.client == busiest })]
}

// Close closes the connection and frees its slot.
func (c *fairConn) Close() error {
	c.from.mu.Lock()
	c.from.open = slices.DeleteFunc(c.from.open, func(o *fairConn) bool { return o == c })
	c.from.mu.Unlock()
	return c.Conn.Close()
}
