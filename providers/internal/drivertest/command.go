package drivertest

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nodefence/nodefence/providers"
)

// CommandRetry checks that a power-off is repeated only if it was certainly not executed.
type CommandRetry[C any] struct {
	// Start starts a fake API with a running machine and the interceptor.
	Start func(t *testing.T, intercept func(http.ResponseWriter, *http.Request, C) bool) (providers.Driver, providers.Machine)
	// IsCommand reports whether a call is the power-off.
	IsCommand func(C) bool
	// Throttle writes the API's rate limit error.
	Throttle func(http.ResponseWriter)
	// Fail writes a server error in the API's format.
	Fail func(w http.ResponseWriter, status int)
}

// Run runs the checks.
func (x CommandRetry[C]) Run(t *testing.T) {
	rejectOnce := func(t *testing.T, reject func(http.ResponseWriter)) (int32, error) {
		var sent atomic.Int32
		d, m := x.Start(t, func(w http.ResponseWriter, _ *http.Request, c C) bool {
			first := x.IsCommand(c) && sent.Add(1) == 1
			if first {
				reject(w)
			}
			return first
		})
		err := d.PowerOff(t.Context(), m)
		return sent.Load(), err
	}
	t.Run("rate limit", func(t *testing.T) {
		if sent, err := rejectOnce(t, x.Throttle); err != nil || sent != 2 {
			t.Errorf("sent %d times, want 2: %v", sent, err)
		}
	})
	for _, status := range []int{http.StatusInternalServerError, http.StatusServiceUnavailable, http.StatusGatewayTimeout} {
		for name, reject := range map[string]func(http.ResponseWriter){
			"API":   func(w http.ResponseWriter) { x.Fail(w, status) },
			"proxy": func(w http.ResponseWriter) { w.WriteHeader(status) },
		} {
			t.Run(http.StatusText(status)+" from the "+name, func(t *testing.T) {
				if sent, err := rejectOnce(t, reject); err == nil || !strings.Contains(err.Error(), "may still have been executed") || sent != 1 {
					t.Errorf("sent %d times, want 1: %v", sent, err)
				}
			})
		}
	}
}
