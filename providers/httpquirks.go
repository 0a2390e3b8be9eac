package providers

import (
	"crypto/tls"
	"net/http"
	"regexp"
	"sync"
	"time"
)

// Manners are what endpoints have shown of how they must be spoken to, where that is not as the
// standards have it. The zero value has seen nothing.
type Manners struct {
	mu sync.Mutex
	// alone has, by endpoint, until when each request gets a connection of its own.
	noKeepAliveUntil map[string]time.Time
}

// aloneFor is long enough to get through an outage, and short enough for an endpoint that was
// only slow once: a TLS handshake is the most that many BMCs can be asked for.
const noKeepAliveFor = time.Hour

// HTTP makes a client for an endpoint, as NewHTTP does, that minds its manners.
func (m *Manners) HTTP(endpoint string, cfg *tls.Config, maxBody int64, now func() time.Time) *HTTP {
	h := NewHTTP(cfg, maxBody, now)
	m.mu.Lock()
	defer m.mu.Unlock()
	h.transport.DisableKeepAlives = now().Before(m.noKeepAliveUntil[endpoint])
	return h
}

// Silent is to be called when an endpoint has not answered in time. Some answer the first request
// of a connection, say nothing of closing it, and never answer a second one.
func (m *Manners) Silent(endpoint string, h *HTTP) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !h.unanswered.Load() && !h.stalled.Load() {
		delete(m.noKeepAliveUntil, endpoint) // it keeps silent on a new connection, too
		return
	}
	if m.noKeepAliveUntil == nil {
		m.noKeepAliveUntil = map[string]time.Time{}
	}
	m.noKeepAliveUntil[endpoint] = h.now().Add(noKeepAliveFor)
}

// settings is how package net/http quotes the first frame of HTTP/2 (RFC 9113 sections 3.4 and 6.5):
// a length of three bytes, the type 4, no flags. It has no type for this error.
var http2SettingsFrame = regexp.MustCompile(`malformed HTTP response "\\x00\\x00(\\x[0-9a-f]{2}|\\.|[^\\])\\x04\\x00`)

// speaksHTTP2 tells whether an endpoint has answered HTTP/1.1 as one does that knows only HTTP/2.
func requiresHTTP2(err error) bool { return http2SettingsFrame.MatchString(err.Error()) }

// useHTTP2 goes over to HTTP/2, unless that was done before.
func (h *HTTP) useHTTP2() bool {
	if h.transport.Protocols != nil {
		return false
	}
	h.transport.CloseIdleConnections()
	h.transport = h.transport.Clone()
	h.transport.Protocols = new(http.Protocols)
	h.transport.Protocols.SetHTTP2(true)
	h.client.Transport = h.transport
	return true
}
