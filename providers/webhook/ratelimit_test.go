package webhook_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/webhook"
	"github.com/nodefence/nodefence/test/lab/webhookapi"
)

func TestOutage(t *testing.T) {
	s, _, m := endpoint(t)
	s.Intercept(drivertest.CloseConnections)
	o := drivertest.Outage{API: s, New: webhook.New, Window: time.Second, Settings: providers.Settings{
		TLS: providers.TLS{CA: s.CAPEM()}, Options: fmt.Appendf(nil, `{"url": %q}`, s.URL()),
	}}
	for i := range 50 {
		m.Address = fmt.Sprint("machine-", i)
		s.Put(webhookapi.Machine{Name: m.Address, Power: "Off"})
		o.Machines = append(o.Machines, m)
	}
	o.Run(t)
}

// TestLongPause checks that a pause beyond the deadline fails one machine's reading, and no other's.
func TestLongPause(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		s, d, m := endpoint(t)
		s.Intercept(func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) bool {
			if c.Machine == one.Name {
				w.Header().Set("Retry-After", "60")
				w.WriteHeader(status)
			}
			return c.Machine == one.Name
		})
		if f := read(t, d, m).Failure; f.Kind != fencing.Busy || f.Throttled != (status == http.StatusTooManyRequests) || len(s.Calls()) != 1 {
			t.Errorf("%d: got %+v after %d requests, want Busy after 1 request (throttled only for 429)", status, f, len(s.Calls()))
		}
		m.Address = other.Name
		if r := read(t, d, m); r.Power != fencing.On {
			t.Errorf("%d: the other machine has failure %+v, want On", status, r.Failure)
		}
	}
}

func TestCommandRetry(t *testing.T) {
	drivertest.CommandRetry[webhookapi.Call]{
		Start: func(t *testing.T, intercept handler) (providers.Driver, providers.Machine) {
			s, d, m := endpoint(t)
			s.Intercept(intercept)
			m.Address, m.Expected.UUID = other.Name, other.UUID
			return d, m
		},
		IsCommand: func(c webhookapi.Call) bool { return c.Action == "off" },
		Throttle:  func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
		Fail:      func(w http.ResponseWriter, status int) { http.Error(w, `{"error": "failed"}`, status) },
	}.Run(t)
}
