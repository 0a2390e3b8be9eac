package memnet

import (
	"io"
	"net"
	"os"
	"slices"
	"time"
)

// socket is one end of a connection, or a datagram socket if it has no peer. Writes never block.
type socket struct {
	network       *Network
	local, remote address
	peer          *socket

	inbox           []packet
	deadline        time.Time
	closed, dropped bool
	// changed, if not nil, is closed to wake the readers.
	changed chan struct{}
}

// packet is data in transit. On a connection, a packet without data ends the stream.
type packet struct {
	data    []byte
	from    address
	arrives time.Time
	backoff time.Duration
}

func (s *socket) LocalAddr() net.Addr              { return s.local }
func (s *socket) RemoteAddr() net.Addr             { return s.remote }
func (s *socket) SetDeadline(t time.Time) error    { return s.SetReadDeadline(t) }
func (s *socket) SetWriteDeadline(time.Time) error { return nil }

func (s *socket) SetReadDeadline(t time.Time) error {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	s.deadline = t
	s.wake()
	return nil
}

func (s *socket) Read(b []byte) (int, error) {
	n, _, err := s.ReadFrom(b)
	return n, err
}

func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	for {
		switch now := time.Now(); {
		case s.closed:
			return 0, nil, net.ErrClosed
		case !s.deadline.IsZero() && !now.Before(s.deadline):
			return 0, nil, os.ErrDeadlineExceeded
		case len(s.inbox) == 0 || s.inbox[0].arrives.After(now):
			s.wait()
		case s.peer != nil && s.network.separated(s.local, s.remote):
			p := &s.inbox[0]
			p.backoff = min(max(minRetransmit, 2*p.backoff), maxRetransmit)
			p.arrives = now.Add(p.backoff)
		default:
			return s.take(b)
		}
	}
}

// take copies the first packet to b. It truncates a datagram that does not fit.
func (s *socket) take(b []byte) (int, net.Addr, error) {
	p := &s.inbox[0]
	if len(p.data) == 0 {
		return 0, nil, io.EOF
	}
	n := copy(b, p.data)
	if p.data = p.data[n:]; len(p.data) == 0 || s.peer == nil {
		s.inbox = s.inbox[1:]
	}
	return n, p.from, nil
}

// wait releases the network's lock until the socket changes, a packet arrives or the deadline passes.
func (s *socket) wait() {
	until := s.deadline
	if len(s.inbox) > 0 && (until.IsZero() || s.inbox[0].arrives.Before(until)) {
		until = s.inbox[0].arrives
	}
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed := s.changed
	s.network.mu.Unlock()
	defer s.network.mu.Lock()
	var due <-chan time.Time
	if !until.IsZero() {
		due = time.After(time.Until(until))
	}
	select {
	case <-changed:
	case <-due:
	}
}

func (s *socket) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

func (s *socket) Write(b []byte) (int, error) { return s.write(b, s.remote) }

func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
	return s.write(b, parseAddress(to.String()))
}

func (s *socket) write(b []byte, to address) (int, error) {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	switch {
	case s.closed:
		return 0, net.ErrClosed
	case len(b) == 0:
	case s.peer != nil:
		s.send(s.peer, b)
	case !s.network.separated(s.local, to):
		s.send(s.network.datagrams[to], b)
	}
	return len(b), nil
}

func (s *socket) send(to *socket, b []byte) {
	if to == nil || to.closed || s.dropped {
		return
	}
	to.inbox = append(to.inbox, packet{data: slices.Clone(b), from: s.local, arrives: time.Now().Add(s.network.delay[to.local.host])})
	to.wake()
}

func (s *socket) Close() error {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	s.close()
	return nil
}

func (s *socket) close() {
	if s.closed {
		return
	}
	s.closed = true
	s.wake()
	if s.peer == nil {
		delete(s.network.datagrams, s.local)
		return
	}
	delete(s.network.streams, s)
	s.send(s.peer, nil)
}
