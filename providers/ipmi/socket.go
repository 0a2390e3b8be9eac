package ipmi

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// firstWait is how long an answer may take before the request is sent
	// again; it grows, so that a controller that is merely slow is not flooded.
	initialRetryWait = time.Second
	// farewell is what saying goodbye may take, beyond what the context allows
	// only by sending, never by waiting.
	closeTimeout = 300 * time.Millisecond
	// maxDatagram is more than any answer to what is asked here.
	maxDatagram = 1024
)

// link is a UDP socket to one controller, for one call.
type socket struct {
	conn net.Conn
	// patience is how long the next answer may take, after the slowest so far: a controller
	// that needs a while for each would else be asked for more than it can do, and the log-in
	// takes the answer to the last copy alone.
	retryWait time.Duration
}

func dial(ctx context.Context, address string) (*socket, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "udp", address)
	if err != nil {
		return nil, providers.Problemf(providers.ClassifyNetwork(err), "cannot reach the BMC; check the address and the network: %v", err)
	}
	return &socket{conn: conn}, nil
}

func (l *socket) close() { _ = l.conn.Close() }

// wake ends the read that waits.
func (l *socket) interruptRead() { _ = l.conn.SetReadDeadline(time.Unix(1, 0)) }

// send sends once and waits for nothing.
func (l *socket) send(pkt []byte) { _, _ = l.conn.Write(pkt) }

// exchange sends what next makes, again when no answer comes, until accept takes
// a datagram (nil, or an error that is final) or ctx ends. Datagrams of which
// accept says errNotOurs are passed over: anybody may send one.
func (l *socket) exchange(ctx context.Context, what string, next func() ([]byte, error), accept func(pkt []byte) error) error {
	// By this very context: woken by its parent, we might not see it ended yet, and wait again.
	defer context.AfterFunc(ctx, l.interruptRead)()
	buf := make([]byte, maxDatagram)
	var lastIgnored error
	ignored := 0
	begin := time.Now()
	for wait, sent := max(initialRetryWait, l.retryWait), 1; ; wait, sent = wait*3/2, sent+1 {
		if contextErr(ctx) != nil {
			return timeoutProblem(ctx, what, sent-1, ignored, lastIgnored)
		}
		pkt, err := next()
		if err != nil {
			return providers.Problemf(fencing.Failed, "%s: %v", what, err)
		}
		if _, err := l.conn.Write(pkt); err != nil {
			return l.socketProblem(ctx, what, err)
		}
		again := time.Now().Add(wait)
		for time.Now().Before(again) {
			if err := l.setDeadline(ctx, again); err != nil {
				return timeoutProblem(ctx, what, sent, ignored, lastIgnored)
			}
			n, err := l.conn.Read(buf)
			var timeout net.Error
			if errors.As(err, &timeout) && timeout.Timeout() {
				continue // it may be the end of an earlier exchange that woke us
			}
			if err != nil {
				return l.socketProblem(ctx, what, err)
			}
			err = accept(buf[:n])
			if !errors.Is(err, errUnrelated) {
				l.retryWait = max(l.retryWait, time.Since(begin)*5/4)
				return err
			}
			ignored++
			lastIgnored = err
		}
	}
}

// setDeadline bounds the next read. The context may end while it is set and its
// own deadline be overwritten, so it is looked at once more after.
func (l *socket) setDeadline(ctx context.Context, t time.Time) error {
	if d, ok := ctx.Deadline(); ok && d.Before(t) {
		t = d
	}
	if err := l.conn.SetReadDeadline(t); err != nil {
		return err
	}
	return contextErr(ctx)
}

// ended is ctx.Err, but does not wait for the context's timer to run: between
// the deadline and that moment every read would fail at once.
func contextErr(ctx context.Context) error {
	if d, ok := ctx.Deadline(); ok && !time.Now().Before(d) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

// broken says why the socket failed.
func (l *socket) socketProblem(ctx context.Context, what string, err error) error {
	switch {
	case contextErr(ctx) != nil:
		return timeoutProblem(ctx, what, 1, 0, nil)
	case errors.Is(err, syscall.ECONNREFUSED):
		return providers.Problemf(fencing.Unreachable, "%s: nothing is listening on the BMC's port; check the address and port, and that IPMI over LAN is enabled: %v", what, err)
	}
	kind := providers.ClassifyNetwork(err)
	if kind == fencing.Failed {
		kind = fencing.Unreachable
	}
	return providers.Problemf(kind, "%s: %v", what, err)
}

// silence says what did not come in time.
func timeoutProblem(ctx context.Context, what string, sent, ignored int, lastIgnored error) error {
	p := providers.Problemf(fencing.TimedOut, "%s: no response in time after %d attempts; check that the BMC has power and a network connection, and that IPMI over LAN is enabled", what, sent)
	if ignored > 0 {
		p = providers.Problemf(fencing.Malformed, "%s: sent %d times; received %d datagrams, but no valid response (the last one: %v)", what, sent, ignored, lastIgnored)
	}
	if cause := contextErr(ctx); cause != nil {
		p.Text += ": " + cause.Error()
	}
	return p
}
