package ipmi

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
)

const (
	// initialRetryWait is the delay before the first retransmission. Later delays grow, so that a
	// slow BMC is not flooded.
	initialRetryWait = time.Second
	// closeTimeout limits the wait for the response to Close Session.
	closeTimeout = 300 * time.Millisecond
	// maxDatagram exceeds the size of every expected response.
	maxDatagram = 1024
)

// socket is a UDP socket to one BMC, for one session.
type socket struct {
	conn net.Conn
	// retryWait adapts the retransmission delay to the slowest response so far. Otherwise a slow
	// BMC would be overloaded, and could never complete the login, which accepts only the response
	// to the latest retransmission.
	retryWait time.Duration
	latency   *latency
	// rakp4Wait is the least time to wait for RAKP message 4, before the login starts again.
	rakp4Wait time.Duration
	// loggedIn is set once the BMC has opened the session.
	loggedIn bool
}

func dial(ctx context.Context, with hosts.DialFunc, address string) (*socket, error) {
	conn, err := with.Dialer(false)(ctx, "udp", address)
	if err != nil {
		return nil, providers.Problemf(providers.ClassifyNetwork(err), "cannot reach the BMC; check the address and the network: %v", err)
	}
	return &socket{conn: conn, latency: &latency{}}, nil
}

func (sock *socket) close() { _ = sock.conn.Close() }

// interruptRead makes a blocked read return.
func (sock *socket) interruptRead() { _ = sock.conn.SetReadDeadline(time.Unix(1, 0)) }

// send writes pkt once, without waiting for a response.
func (sock *socket) send(pkt []byte) { _, _ = sock.conn.Write(pkt) }

// exchange sends the packets that next returns, retransmitting until accept returns a result or ctx
// ends. It skips datagrams for which accept returns errUnrelated, because anyone can send those.
func (sock *socket) exchange(ctx context.Context, what string, next func() ([]byte, error), accept func(pkt []byte) error) error {
	return sock.exchangeAfter(ctx, what, sock.firstWait(), next, accept)
}

// firstWait returns the delay before the first retransmission.
func (sock *socket) firstWait() time.Duration {
	return max(initialRetryWait, sock.retryWait, sock.latency.minResponseWait())
}

// exchangeOnce is exchange for a packet that must not be repeated.
func (sock *socket) exchangeOnce(ctx context.Context, what string, pkt []byte, accept func(pkt []byte) error) error {
	const never = 24 * time.Hour
	return sock.exchangeAfter(ctx, what, never, func() ([]byte, error) { return pkt, nil }, accept)
}

// exchangeAfter is exchange with the given delay before the first retransmission.
func (sock *socket) exchangeAfter(ctx context.Context, what string, firstWait time.Duration, next func() ([]byte, error), accept func(pkt []byte) error) error {
	// Register on ctx itself: if its parent interrupted the read, ctx might not have ended yet.
	defer context.AfterFunc(ctx, sock.interruptRead)()
	buf := make([]byte, maxDatagram)
	var lastIgnored error
	ignored := 0
	begin := time.Now()
	for wait, sent := firstWait, 1; ; wait, sent = wait*3/2, sent+1 {
		if contextErr(ctx) != nil {
			return sock.timeoutProblem(ctx, what, sent-1, ignored, lastIgnored)
		}
		pkt, err := next()
		if err != nil {
			return providers.Problemf(fencing.Failed, "%s: %v", what, err)
		}
		if _, err := sock.conn.Write(pkt); err != nil {
			return sock.socketProblem(ctx, what, err)
		}
		again := time.Now().Add(wait)
		for time.Now().Before(again) {
			if err := sock.setDeadline(ctx, again); err != nil {
				return sock.timeoutProblem(ctx, what, sent, ignored, lastIgnored)
			}
			n, err := sock.conn.Read(buf)
			var timeout net.Error
			if errors.As(err, &timeout) && timeout.Timeout() {
				continue // possibly interrupted by the end of an earlier exchange
			}
			if err != nil {
				return sock.socketProblem(ctx, what, err)
			}
			err = accept(buf[:n])
			if !errors.Is(err, errUnrelated) {
				sock.retryWait = max(sock.retryWait, time.Since(begin)*5/4)
				sock.latency.record(time.Since(begin))
				return err
			}
			if !errors.Is(err, errLate) {
				ignored++
				lastIgnored = err
			}
		}
	}
}

// setDeadline sets the read deadline. It checks ctx afterwards, because it may have overwritten the
// deadline that interruptRead set.
func (sock *socket) setDeadline(ctx context.Context, t time.Time) error {
	if d, ok := ctx.Deadline(); ok && d.Before(t) {
		t = d
	}
	if err := sock.conn.SetReadDeadline(t); err != nil {
		return err
	}
	return contextErr(ctx)
}

// contextErr is like ctx.Err, but reports an expired deadline before the context's timer fires. In
// that interval, every read would fail immediately.
func contextErr(ctx context.Context) error {
	if d, ok := ctx.Deadline(); ok && !time.Now().Before(d) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

// socketProblem classifies a socket error.
func (sock *socket) socketProblem(ctx context.Context, what string, err error) error {
	switch {
	case contextErr(ctx) != nil:
		return sock.timeoutProblem(ctx, what, 1, 0, nil)
	case errors.Is(err, syscall.ECONNREFUSED):
		return providers.Problemf(fencing.Unreachable, "%s: nothing is listening on the BMC's port; check the address and port, and that IPMI over LAN is enabled: %v", what, err).CausedBy(err)
	}
	kind := providers.ClassifyNetwork(err)
	if kind == fencing.Failed {
		kind = fencing.Unreachable
	}
	return providers.Problemf(kind, "%s: %v", what, err)
}

// timeoutProblem describes a request that got no valid response in time.
func (sock *socket) timeoutProblem(ctx context.Context, what string, sent, ignored int, lastIgnored error) error {
	advice := "check that the BMC has power and a network connection, and that IPMI over LAN is enabled"
	if sock.loggedIn {
		advice = "the login succeeded, so check the network, and restart the BMC if this persists"
	}
	p := providers.Problemf(fencing.TimedOut, "%s: no response in time after %d attempts; %s", what, sent, advice)
	if ignored > 0 {
		p = providers.Problemf(fencing.Malformed, "%s: sent %d times; received %d datagrams, but no valid response (the last one: %v)", what, sent, ignored, lastIgnored)
	}
	if cause := contextErr(ctx); cause != nil {
		p.Text += ": " + cause.Error()
	}
	return p
}
