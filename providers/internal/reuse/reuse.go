// Package reuse decides which requests to a Redfish BMC may share a connection, and passes that to providers.HTTP.
//
// Readings share one, because TLS handshakes are expensive for a BMC. But some BMCs drop a connection when its second request
// arrives. Only a GET or DELETE can be repeated then, so a POST needs a new connection.
package reuse

import (
	"context"
	"net/http"
	"time"
)

// Policy selects the connection for a request.
type Policy int

const (
	// Default leaves the connection and the Connection header to net/http.
	Default Policy = iota
	// Shared prefers an open connection, and sends "Connection: keep-alive" unless keep-alive is disabled. HTTP/1.1 implies that
	// header, but gofish sends it too.
	Shared
	// Fresh is like Shared, but opens a new connection. Later requests share that one.
	Fresh
)

// slowResponse is the time to a BMC's first response from which another handshake could make a reading time out.
const slowResponse = 2 * time.Second

// History is what the responses to one client have shown. The zero value is ready to use. It is not safe for concurrent use.
type History struct {
	// Responded is set after the first response, which took firstTook including its handshake.
	Responded bool
	firstTook time.Duration
	// KeepAliveWorks is set after a response that was not the first of its connection, provided that keep-alive is enabled.
	KeepAliveWorks bool
}

// Next returns the policy for a request. A POST is a command unless login is set.
func (h *History) Next(method string, login bool) Policy {
	if method != http.MethodPost || login && h.firstTook >= slowResponse {
		return Shared
	}
	return Fresh
}

// Record adds a complete response to a request that had the given policy.
func (h *History) Record(p Policy, took time.Duration) {
	switch {
	case !h.Responded:
		h.Responded, h.firstTook = true, took
	case p != Fresh:
		h.KeepAliveWorks = true
	}
}

type key struct{}

// With returns a context whose requests follow p.
func With(ctx context.Context, p Policy) context.Context { return context.WithValue(ctx, key{}, p) }

// Of returns the context's policy.
func Of(ctx context.Context) Policy {
	p, _ := ctx.Value(key{}).(Policy)
	return p
}
