package hosts

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"time"
)

const (
	// dialTimeout bounds a connection attempt, because http.Transport lets it outlast its request.
	dialTimeout = 30 * time.Second
	// nextAddressAfter is how long one address is tried alone (RFC 8305, section 5).
	nextAddressAfter = 250 * time.Millisecond
)

// call describes the caller. It is a context value, because http.Transport passes only values to its dialer.
type call struct {
	verified bool
	deadline time.Time
}

type callKey struct{}

// ForCall returns the context for one call to an endpoint. In it, a lookup fails shortly before ctx's deadline, so that the error
// names DNS as the cause. Set verified if the call checks the endpoint's certificate or requires a proved identity. That allows
// remembered addresses, in derived contexts too.
func ForCall(ctx context.Context, verified bool) context.Context {
	c := callOf(ctx)
	c.verified = c.verified || verified
	return context.WithValue(ctx, callKey{}, c)
}

func callOf(ctx context.Context) call {
	c, _ := ctx.Value(callKey{}).(call)
	if deadline, ok := ctx.Deadline(); ok {
		c.deadline = deadline
	}
	return c
}

func (c call) lookupWait() time.Duration {
	if left := time.Until(c.deadline); left > 0 {
		return left * 9 / 10
	}
	return defaultWait
}

// Verifies reports whether cfg checks the server's certificate against a CA or a pin.
func Verifies(cfg *tls.Config) bool {
	return cfg == nil || !cfg.InsecureSkipVerify || cfg.VerifyConnection != nil
}

// Dialer returns a function that calls Dial with ForCall(ctx, verified).
func Dialer(verified bool) func(ctx context.Context, network, address string) (net.Conn, error) {
	return DialFunc(Dial).Dialer(verified)
}

// DialFunc opens a connection. A nil DialFunc stands for Dial.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Dialer returns a function that calls f with ForCall(ctx, verified).
func (f DialFunc) Dialer(verified bool) DialFunc {
	if f == nil {
		f = Dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		return f(ForCall(ctx, verified), network, address)
	}
}

// Dial is like net.Dialer.DialContext, but resolves names with Default.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address) // The dialer reports an invalid address.
	if _, err := netip.ParseAddr(host); err == nil || host == "" || network == "unix" {
		return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	}
	addresses, err := Default.Lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	return dialAny(ctx, network, addresses, port)
}

// dialAny returns the first connection that succeeds, or else the first error. It tries the next address as soon as an attempt
// fails or is slow.
func dialAny(ctx context.Context, network string, addresses []netip.Addr, port string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	connected := make(chan net.Conn)
	failed := make(chan error, len(addresses))
	try := func(a netip.Addr) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, net.JoinHostPort(a.Unmap().String(), port))
		if err != nil {
			failed <- err
			return
		}
		select {
		case connected <- conn:
		case <-ctx.Done():
			_ = conn.Close()
			failed <- ctx.Err()
		}
	}
	var first error
	for started, failures := 0, 0; failures < len(addresses); {
		var slow <-chan time.Time
		if started < len(addresses) {
			go try(addresses[started])
			started++
			slow = time.After(nextAddressAfter)
		}
		select {
		case conn := <-connected:
			return conn, nil
		case err := <-failed:
			first = cmp.Or(first, err)
			failures++
		case <-slow:
		}
	}
	return nil, cmp.Or[error](first, &net.AddrError{Err: "the host has no address"})
}
