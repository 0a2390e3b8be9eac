package apiconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
)

// connection is a transport with sockets of its own. With HTTP/2, it normally has only one.
type connection struct {
	transport http.RoundTripper
	readyz    string
	received  atomic.Int64 // bytes
	streams   sync.Map     // The keys are the open streams.
	lastWrite atomic.Pointer[write]
	// close ends lifetime, which closes the sockets.
	close    func()
	lifetime context.Context
}

// newConnection returns a connection that dials on its first request.
func newConnection(base *rest.Config) (*connection, error) {
	server, _, err := rest.DefaultServerUrlFor(base)
	if err != nil {
		return nil, err
	}
	dial := base.Dial
	if dial == nil {
		dial = Dial
	}
	lifetime, end := context.WithCancel(context.Background())
	c := &connection{readyz: server.JoinPath("readyz").String(), close: end, lifetime: lifetime}
	cfg := rest.CopyConfig(base)
	cfg.Dial = func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(lifetime, network, address)
		if err != nil {
			return nil, err
		}
		return &socket{conn, &c.received, context.AfterFunc(lifetime, func() { conn.Close() })}, nil
	}
	c.transport, err = rest.TransportFor(cfg)
	return c, err
}

// cause returns net.ErrClosed in place of any failure on a closed connection. After that error, client-go repeats reads and
// resumes watches. HTTP/2 reports a different one if a write notices the closed socket first, and every informer would then
// list again.
func (c *connection) cause(err error) error {
	if err == nil || errors.Is(err, io.EOF) || c.lifetime.Err() == nil {
		return err
	}
	return net.ErrClosed
}

// busyBytes received during a check show that the server is working, and that its response is queued behind a large list.
// Moving would only start that list again.
const busyBytes = 256 << 10

var errNoResponse = errors.New("/readyz did not respond in time")

// check returns an error if the server does not respond, or reports that it is not ready. A rejection of the request, as by
// a proxy that hides /readyz, counts as a response.
func (c *connection) check(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.readyz, nil)
	if err != nil {
		return err
	}
	before := c.received.Load()
	response, socket, err := c.send(ctx, request)
	switch {
	case err == nil:
	case ctx.Err() == nil:
		return err
	case c.received.Load()-before >= busyBytes:
		return nil
	default:
		return errNoResponse
	}
	defer response.Body.Close()
	if response.ProtoMajor == 1 {
		_, _ = io.CopyN(io.Discard, response.Body, 64<<10) // Otherwise the socket could not be reused.
	} else {
		c.endUncheckedStreams(socket)
	}
	if response.StatusCode >= http.StatusInternalServerError {
		return fmt.Errorf("/readyz returned status %d", response.StatusCode)
	}
	return nil
}

// write is an update that succeeded, which shows that the server and its etcd were working.
type write struct {
	at     time.Time
	socket net.Conn
}

// recordWrite ignores POST, because reviews and some other requests of that method do not reach etcd.
func (c *connection) recordWrite(r *http.Request, status int, socket net.Conn) {
	if status == http.StatusOK && (r.Method == http.MethodPut || r.Method == http.MethodPatch) {
		c.lastWrite.Store(&write{time.Now(), socket})
	}
}

// provedAt returns the time of the last write. It returns zero if a stream is on another socket, which only a check can end.
func (c *connection) provedAt() time.Time {
	w := c.lastWrite.Load()
	if w == nil {
		return time.Time{}
	}
	for s := range c.streams.Range {
		if s.(*stream).socket != w.socket {
			return time.Time{}
		}
	}
	return w.at
}

// socket counts the bytes that it receives. Without TLS it is the net.Conn of a stream, and those are compared, so use a pointer.
type socket struct {
	net.Conn
	received *atomic.Int64
	untrack  func() bool
}

// Read implements net.Conn.
func (s *socket) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.received.Add(int64(n))
	return n, err
}

// Close implements net.Conn.
func (s *socket) Close() error {
	s.untrack()
	return s.Conn.Close()
}
