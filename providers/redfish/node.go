package redfish

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// nodeState is what a node does not share with its neighbours, the other nodes of its session. It has its own queue and
// connection, so that the nodes of an enclosure do not wait for each other.
type nodeState struct {
	session   *session
	readQueue *readQueue

	// driver.mu guards the following fields.

	// calls counts the calls in progress, and usedAt is when the last one ended.
	calls  int
	usedAt time.Time
	// idle is the connection that the last call left, or nil. If reconnect is set, the next call replaces it.
	idle      *conn
	reconnect bool
	proved    cachedPath
	// reused is set if the last call did not have to log in or, with basic authentication, to connect.
	reused bool
	// failure is that of the last call that was not cancelled.
	failure fencing.FailureKind
}

// enterNode returns the state of a node in s, which stays until the caller calls leaveNode. It forgets the nodes that have stopped
// using s, such as renamed ones, because their neighbours may keep s open indefinitely.
func (d *driver) enterNode(s *session, name string) *nodeState {
	d.mu.Lock()
	defer d.mu.Unlock()
	keep := d.opts.keep()
	for other, n := range s.nodes {
		if other != name && !n.usedWithin(keep) {
			n.closeIdle()
			delete(s.nodes, other)
		}
	}
	n := s.nodes[name]
	if n == nil {
		n = &nodeState{session: s, readQueue: newReadQueue()}
		s.nodes[name] = n
	}
	n.calls++
	return n
}

func (d *driver) leaveNode(n *nodeState) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n.calls--
	n.usedAt = time.Now()
}

func (n *nodeState) usedWithin(d time.Duration) bool { return n.calls > 0 || time.Since(n.usedAt) < d }

func (n *nodeState) closeIdle() {
	if n.idle != nil {
		n.idle.http.Close()
		n.idle = nil
	}
}

// checkOut returns a conn for one call. It has no token if the session is not open.
func (d *driver) checkOut(n *nodeState, m providers.Machine) (*conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.reconnect {
		n.closeIdle()
	}
	c := n.idle
	n.idle, n.reconnect = nil, false
	if c == nil {
		var err error
		if c, err = d.newConn(n.session.key.base, m); err != nil {
			return nil, err
		}
	}
	n.session.authorize(c)
	c.call = call{proved: n.proved, provedBefore: n.proved, reused: c.token != "" || c.history.Responded}
	return c, nil
}

// checkIn takes back the conn of a call, and keeps the session for the next one.
func (d *driver) checkIn(n *nodeState, c *conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !n.session.current(c) {
		c.http.Close()
		return
	}
	n.session.keepUntil, n.reused = time.Now().Add(d.opts.keep()), c.reused
	if c.proved != c.provedBefore { // otherwise an overlapping call may know better
		n.proved = c.proved
	}
	if c.broken || n.idle != nil {
		c.http.Close()
		return
	}
	n.idle = c
}
