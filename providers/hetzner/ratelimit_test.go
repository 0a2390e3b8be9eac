package hetzner_test

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hetzner"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/hetznerapi"
)

// TestOutage fails 50 servers of a project whose list has one page, or three. Only one request per second is available.
func TestOutage(t *testing.T) {
	for _, size := range []int64{50, 150} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			h := hetznerapi.Start(token)
			t.Cleanup(h.Close)
			h.Intercept(drivertest.CloseConnections)
			o := drivertest.Outage{API: h, New: hetzner.New, Window: 2 * time.Minute, Settings: providers.Settings{
				TLS: providers.TLS{CA: h.CAPEM()}, Options: fmt.Appendf(nil, `{"cloudURL": %q}`, h.CloudURL()),
			}}
			for id := int64(1); id <= size; id++ {
				h.Put(hetznerapi.Server{ID: id, Status: "off"})
				if id%(size/50) == 0 {
					o.Machines = append(o.Machines, machine(fmt.Sprint("hcloud://", id)))
				}
			}
			o.Run(t)
		})
	}
}

func TestRobotLockout(t *testing.T) {
	h := project(t)
	h.PutDedicated(321, "running")
	drivertest.Lockout{API: h, New: hetzner.New, Machine: machine("hrobot://321"), Settings: providers.Settings{
		TLS: providers.TLS{CA: h.CAPEM()}, Options: fmt.Appendf(nil, `{"robotURL": %q}`, h.RobotURL()),
	}}.Run(t)
}

// TestRobotOutage reads 50 dedicated servers for an hour. Robot can prove none off, but must not be overrun.
func TestRobotOutage(t *testing.T) {
	h := project(t)
	h.Intercept(drivertest.CloseConnections)
	h.EnforceLimits(func() time.Time { return time.Unix(0, 0) }) // all requests fall into one of Robot's hours
	synctest.Test(t, func(t *testing.T) {
		d := newDriver(t, h)
		var cases sync.WaitGroup
		for n := range int64(50) {
			h.PutDedicated(n+1, "not supported")
			cases.Go(func() {
				for end := time.Now().Add(time.Hour); time.Now().Before(end); time.Sleep(5 * time.Second) {
					if r := d.Read(t.Context(), machine(fmt.Sprint("hrobot://", n+1))); r.Power != fencing.Unknown {
						t.Errorf("server %d reads %v, want Unknown", n+1, r.Power)
						return
					}
				}
			})
		}
		cases.Wait()
	})
	if h.Throttled() > 0 || len(h.Calls()) < 400 {
		t.Errorf("Robot rejected %d of %d requests, want 0 of at least 400", h.Throttled(), len(h.Calls()))
	}
}

func TestCommandRetry(t *testing.T) {
	drivertest.CommandRetry[hetznerapi.Call]{
		Start: func(t *testing.T, intercept func(http.ResponseWriter, *http.Request, hetznerapi.Call) bool) (providers.Driver, providers.Machine) {
			h := project(t)
			h.Intercept(intercept)
			return newDriver(t, h), machine("hcloud://42")
		},
		IsCommand: func(c hetznerapi.Call) bool { return c.Name == "poweroff" },
		Throttle: func(w http.ResponseWriter) {
			hetznerapi.WriteError(w, http.StatusTooManyRequests, "rate_limit_exceeded", "Limit reached.")
		},
		Fail: func(w http.ResponseWriter, status int) {
			hetznerapi.WriteError(w, status, "timeout", "An error occurred.")
		},
	}.Run(t)
}
