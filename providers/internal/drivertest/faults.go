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

// Interceptor runs before a fake API handles a call, and reports whether it has responded.
type Interceptor[C any] = func(http.ResponseWriter, *http.Request, C) bool

// Respond returns an interceptor that sends the same response to every call.
func Respond[C any](status int, body string) Interceptor[C] {
	return func(w http.ResponseWriter, _ *http.Request, _ C) bool {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
		return true
	}
}

// WithHeader returns an interceptor that sets a response header before it runs next.
func WithHeader[C any](key, value string, next Interceptor[C]) Interceptor[C] {
	return func(w http.ResponseWriter, r *http.Request, c C) bool {
		w.Header().Set(key, value)
		return next(w, r, c)
	}
}

// Only returns an interceptor that runs next for the calls that match.
func Only[C any](match func(C) bool, next Interceptor[C]) Interceptor[C] {
	return func(w http.ResponseWriter, r *http.Request, c C) bool { return match(c) && next(w, r, c) }
}

// WithoutCall adapts an interceptor to a fake API that does not describe its calls.
func WithoutCall(next Interceptor[struct{}]) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool { return next(w, r, struct{}{}) }
}

// HangMidResponse returns an interceptor that sends the start of a successful response and then hangs.
func HangMidResponse[C any](start string) Interceptor[C] {
	return func(w http.ResponseWriter, r *http.Request, c C) bool {
		_, _ = io.WriteString(w, start)
		_ = http.NewResponseController(w).Flush()
		return Hang(w, r, c)
	}
}

// Hang is an interceptor that never responds.
func Hang[C any](_ http.ResponseWriter, r *http.Request, _ C) bool {
	_, _ = io.Copy(io.Discard, r.Body) // otherwise the server misses the client's disconnect
	<-r.Context().Done()
	panic(http.ErrAbortHandler) // an empty response could still be read
}

// Delay returns an interceptor that delays the calls that match, or all calls if match is nil.
func Delay[C any](d time.Duration, match func(C) bool) Interceptor[C] {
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
