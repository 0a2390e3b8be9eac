package apiconn

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
)

// An API server with --goaway-chance sends GOAWAY after a random request. HTTP/2 then opens another socket for new requests,
// including the checks, but leaves the watches on the old one. They are ended, so that they resume on the socket that is checked.

// maxMissedChecks gives an ordinary response on the old socket the time to finish.
const maxMissedChecks = 3

// stream is the body of a response.
type stream struct {
	io.ReadCloser
	conn   *connection
	socket net.Conn
	cancel context.CancelFunc
	closed func()
	// received counts the bytes since the last check, and missed the checks that went to another socket.
	received, missed atomic.Int64
}

// send sends a request, and also returns the socket that carried it.
func (c *connection) send(ctx context.Context, r *http.Request) (*http.Response, net.Conn, error) {
	var socket atomic.Pointer[net.Conn]
	socket.Store(new(net.Conn))
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { socket.Store(&info.Conn) }}
	response, err := c.transport.RoundTrip(r.WithContext(httptrace.WithClientTrace(ctx, trace)))
	return response, *socket.Load(), err
}

// open sends a request and tracks its response. It calls closed when the request has ended.
func (c *connection) open(r *http.Request, closed func()) (*http.Response, error) {
	ctx, cancel := context.WithCancel(r.Context())
	response, socket, err := c.send(ctx, r)
	if err != nil {
		cancel()
		closed()
		return nil, c.cause(err)
	}
	c.recordWrite(r, response.StatusCode, socket)
	s := &stream{ReadCloser: response.Body, conn: c, socket: socket, cancel: cancel, closed: closed}
	c.streams.Store(s, nil)
	response.Body = s
	return response, nil
}

// endUncheckedStreams is called for each check over HTTP/2. It spares a large list, which would have to start again.
func (c *connection) endUncheckedStreams(checked net.Conn) {
	for key := range c.streams.Range {
		s := key.(*stream)
		if busy := s.received.Swap(0) >= busyBytes; !busy && s.socket != checked && s.missed.Add(1) >= maxMissedChecks {
			s.cancel()
		}
	}
}

// Read implements io.Reader.
func (s *stream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	s.received.Add(int64(n))
	if errors.Is(err, context.Canceled) && s.missed.Load() >= maxMissedChecks {
		return n, net.ErrClosed // See connection.cause.
	}
	return n, s.conn.cause(err)
}

// Close implements io.Closer.
func (s *stream) Close() error {
	defer s.cancel()
	s.conn.streams.Delete(s)
	s.closed()
	return s.ReadCloser.Close()
}
