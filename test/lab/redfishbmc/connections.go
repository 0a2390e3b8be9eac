package redfishbmc

import (
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"
)

// DropsReusedConnections closes a connection when its second request arrives, without executing that request or announcing the
// closure. Other clients' authors have reported this of HPE's iLO 5 (airshipit/airshipctl#540).
var DropsReusedConnections = Quirk{Name: "DropsReusedConnections", area: Everything, answer: func(c *call) bool {
	if c.log.Reused {
		c.cut()
	}
	return c.log.Reused
}}

// SlowHandshake delays every TLS handshake, like a BMC with a weak CPU.
func SlowHandshake(d time.Duration) Quirk {
	return Quirk{Name: "SlowHandshake", area: Everything, handshakeDelay: d}
}

// Handshakes returns the number of TLS handshakes that clients have begun.
func (b *BMC) Handshakes() int { return int(b.handshakes.Load()) }

// beginHandshake counts and delays a handshake. It leaves the server's TLS configuration unchanged.
func (b *BMC) beginHandshake(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	b.handshakes.Add(1)
	for _, q := range b.active(Everything) {
		if q.handshakeDelay > 0 && !b.sleep(hello.Context(), q.handshakeDelay) {
			return nil, net.ErrClosed
		}
	}
	return nil, nil
}

// connectionUsed is the context key of the flag that a connection's first request sets.
type connectionUsed struct{}

func trackConnection(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, connectionUsed{}, new(atomic.Bool))
}

// useConnection records a request on its connection, and reports whether that has had an earlier one.
func useConnection(ctx context.Context) bool {
	used, ok := ctx.Value(connectionUsed{}).(*atomic.Bool)
	return ok && used.Swap(true)
}
