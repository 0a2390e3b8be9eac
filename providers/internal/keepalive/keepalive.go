// Package keepalive detects connections that a NAT gateway or load balancer has silently dropped.
package keepalive

import (
	"net/http"
	"time"
)

// Configure makes t replace a dead connection, and returns t. A timeout closes an HTTP/1.1 connection, but only a stream of an
// HTTP/2 connection, which would stay in use until TCP gives up after about 15 minutes. The two ping timeouts together are
// shorter than the default proof.timeout.
func Configure(t *http.Transport) *http.Transport {
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: 3 * time.Second, PingTimeout: 3 * time.Second}
	t.IdleConnTimeout = 30 * time.Second
	return t
}
