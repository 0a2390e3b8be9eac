package web

import (
	"net"
	"slices"
	"sync"
)

// sharedListener bounds how many connections are open at once, and never keeps a new one waiting: the client
// that has the most loses its oldest. So nobody who holds many keeps out the kubelet, which ends a controller
// whose probe is not answered.
type fairListener struct {
	net.Listener
	limit int
	mu    sync.Mutex
	// open are the connections in the order in which they came.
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

// add takes a connection in, and gives the one that has to make room for it.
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

// Close ends the connection and gives its place back.
func (c *fairConn) Close() error {
	c.from.mu.Lock()
	c.from.open = slices.DeleteFunc(c.from.open, func(o *fairConn) bool { return o == c })
	c.from.mu.Unlock()
	return c.Conn.Close()
}
