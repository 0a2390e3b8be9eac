// Package drivertest contains test code for drivers that query one API about many machines. The type parameter C of
// an interceptor is the fake API's description of a call.
package drivertest

import (
	"io"
	"net/http"
	"sync"
	"testing"
	"time"
)

// Hang is an interceptor that never responds.
func Hang[C any](_ http.ResponseWriter, r *http.Request, _ C) bool {
	_, _ = io.Copy(io.Discard, r.Body) // otherwise the server misses the client's disconnect
	<-r.Context().Done()
	panic(http.ErrAbortHandler) // an empty response could still be read
}

// Delay returns an interceptor that delays the calls that match, or all calls if match is nil.
func Delay[C any](d time.Duration, match func(C) bool) func(http.ResponseWriter, *http.Request, C) bool {
	return func(_ http.ResponseWriter, r *http.Request, c C) bool {
		if match != nil && !match(c) {
			return false
		}
		select {
		case <-time.After(d):
			return false
		case <-r.Context().Done():
			return true
		}
	}
}

var servers sync.Map // by *testing.T

// Server returns the test's only fake API, and starts it on first use. It is closed when the test ends.
func Server[S interface{ Close() }](t *testing.T, start func() S) S {
	if s, ok := servers.Load(t); ok {
		return s.(S)
	}
	s := start()
	servers.Store(t, s)
	t.Cleanup(func() {
		servers.Delete(t)
		s.Close()
	})
	return s
}
