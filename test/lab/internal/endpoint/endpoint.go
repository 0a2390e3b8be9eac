// Package endpoint provides the HTTPS listener, call log and fault injection that the fake cloud APIs share.
package endpoint

import (
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
)

// Endpoint is an HTTPS server on loopback. A fake API embeds it, with C as the type of its parsed requests.
type Endpoint[C any] struct {
	server *httptest.Server

	mu        sync.Mutex
	calls     []C
	intercept func(http.ResponseWriter, *http.Request, C) bool
}

// Listen starts serving h on a free port. Call it once, before any other method.
func (e *Endpoint[C]) Listen(h http.Handler) { e.ListenOn(nil, h) }

// ListenOn is like Listen, but serves on l unless that is nil.
func (e *Endpoint[C]) ListenOn(l net.Listener, h http.Handler) {
	e.server = NewServer(l, h)
	e.server.StartTLS()
}

// URL returns the server's base URL.
func (e *Endpoint[C]) URL() string { return e.server.URL }

// CAPEM returns the certificate to trust.
func (e *Endpoint[C]) CAPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: e.server.Certificate().Raw})
}

// Close stops the server. A hanging interceptor must return when its request's context ends.
func (e *Endpoint[C]) Close() { e.server.Close() }

// Intercept passes each call to f first. If f returns true, it has written the response.
func (e *Endpoint[C]) Intercept(f func(http.ResponseWriter, *http.Request, C) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.intercept = f
}

// Calls returns all recorded calls, oldest first.
func (e *Endpoint[C]) Calls() []C {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.calls)
}

// Receive adds c to the log if record is set, and then runs the interceptor. It returns the index of the log entry
// for Amend, and reports whether the interceptor has written the response.
func (e *Endpoint[C]) Receive(w http.ResponseWriter, r *http.Request, c C, record bool) (index int, handled bool) {
	// One critical section ensures that a later Intercept cannot affect a call that a test has seen in the log.
	e.mu.Lock()
	index = len(e.calls)
	if record {
		e.calls = append(e.calls, c)
	}
	intercept := e.intercept
	e.mu.Unlock()
	return index, intercept != nil && intercept(w, r, c)
}

// Amend replaces a recorded call, for example to add its outcome.
func (e *Endpoint[C]) Amend(index int, c C) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls[index] = c
}
