package providers

import (
	"crypto/tls"
	"regexp"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/hosts"
)

// HTTPQuirks remembers which endpoints need workarounds for nonstandard HTTP behaviour. The zero value
// is ready to use.
type HTTPQuirks struct {
	mu sync.Mutex
	// noKeepAliveUntil records, by endpoint, until when each request uses a new connection.
	noKeepAliveUntil map[string]time.Time
}

// noKeepAliveFor outlasts an outage, but ends for an endpoint that was slow only once, because TLS
// handshakes are expensive for many BMCs.
const noKeepAliveFor = time.Hour

// HTTP is like NewHTTP, but applies the endpoint's workarounds.
func (q *HTTPQuirks) HTTP(endpoint string, cfg *tls.Config, maxBody int64, now func() time.Time, dial hosts.DialFunc) *HTTP {
	h := NewHTTP(cfg, maxBody, now, dial)
	q.mu.Lock()
	defer q.mu.Unlock()
	h.pool.shared().DisableKeepAlives = now().Before(q.noKeepAliveUntil[endpoint])
	return h
}

// RecordTimeout records that an endpoint timed out. It disables keep-alive, because some endpoints respond
// only to the first request of a connection, or enables it again if a new connection timed out too.
func (q *HTTPQuirks) RecordTimeout(endpoint string, h *HTTP) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if h.unanswered.Load() == 0 {
		delete(q.noKeepAliveUntil, endpoint) // a new connection timed out too
		return
	}
	if q.noKeepAliveUntil == nil {
		q.noKeepAliveUntil = map[string]time.Time{}
	}
	q.noKeepAliveUntil[endpoint] = h.now().Add(noKeepAliveFor)
}

// http2SettingsFrame matches how net/http quotes the first HTTP/2 frame (RFC 9113 sections 3.4 and
// 6.5): a 3-byte length, type 4 and no flags. The error has no type.
var http2SettingsFrame = regexp.MustCompile(`malformed HTTP response "\\x00\\x00(\\x[0-9a-f]{2}|\\.|[^\\])\\x04\\x00`)

// requiresHTTP2 reports whether the endpoint responded to HTTP/1.1 with an HTTP/2 frame.
func requiresHTTP2(err error) bool { return http2SettingsFrame.MatchString(err.Error()) }
