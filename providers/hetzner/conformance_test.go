package hetzner_test

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hetzner"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/hetznerapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newDriver(t testing.TB, h *hetznerapi.Hetzner) providers.Driver {
	t.Helper()
	d, err := hetzner.New(providers.Settings{
		Name: "hetzner", TLS: providers.TLS{CA: h.CAPEM()}, Now: time.Now,
		Options: fmt.Appendf(nil, `{"cloudURL": %q, "robotURL": %q}`, h.CloudURL(), h.RobotURL()),
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var statuses = map[fencing.PowerState]string{fencing.On: "running", fencing.Off: "off", fencing.PoweringOff: "stopping"}

type interceptor = func(http.ResponseWriter, *http.Request, hetznerapi.Call) bool

var hang = drivertest.Hang[hetznerapi.Call]

// respondWith returns an interceptor that sends the same response to every request.
func respondWith(status int, body string) interceptor {
	return drivertest.WithHeader("Content-Type", "application/json", drivertest.Respond[hetznerapi.Call](status, body))
}

// failWith returns an interceptor that fails every request with the same error.
func failWith(status int, code string) interceptor {
	return func(w http.ResponseWriter, _ *http.Request, _ hetznerapi.Call) bool {
		if status == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", "60") // longer than a reading can wait
		}
		hetznerapi.WriteError(w, status, code, "It cannot be done.")
		return true
	}
}

var hangMidResponse = drivertest.HangMidResponse[hetznerapi.Call](`{"server": {"id": `)

func injectFault(h *hetznerapi.Hetzner, id int64, what providertest.Capability) {
	n := strconv.FormatInt(id, 10)
	h.Intercept(map[providertest.Capability]interceptor{
		providertest.Hangs:      hang,
		providertest.HangsLater: hangMidResponse,
		providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
		providertest.Truncated:  respondWith(http.StatusOK, `{"server": {"id": `+n+`, "status": "off"`),
		providertest.NoState:    respondWith(http.StatusOK, `{"server": {"id": `+n+`}}`),
		providertest.Busy:       failWith(http.StatusServiceUnavailable, "maintenance"),
		providertest.RefusesWhenOff: func(w http.ResponseWriter, _ *http.Request, c hetznerapi.Call) bool {
			is := h.Get(id).Status
			if c.Name == "poweroff" && is == "off" || c.Name == "poweron" && is == "running" {
				hetznerapi.WriteError(w, http.StatusUnprocessableEntity, "invalid_input", "The server has this state already.")
				return true
			}
			return false
		},
	}[what])
	if what == providertest.Closed {
		h.Close()
	}
}

func start(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	h := drivertest.Server(t, func() *hetznerapi.Hetzner {
		return hetznerapi.Start(hetznerapi.Token{Secret: spec.Operator.Password}, hetznerapi.Token{Secret: spec.Reader.Password, ReadOnly: true})
	})
	id, err := strconv.ParseInt(spec.Serial[2:], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	set := func(p fencing.PowerState) { h.Put(hetznerapi.Server{ID: id, Status: statuses[p]}) }
	set(fencing.On)
	address := fmt.Sprintf("hcloud://%d", id)
	return &providertest.Endpoint{
		Driver:   newDriver(t, h),
		Machine:  providers.Machine{Address: address},
		Identity: fencing.Identity{InstanceID: address},
		Set:      set,
		Get: func() fencing.PowerState {
			for p, status := range statuses {
				if h.Get(id).Status == status {
					return p
				}
			}
			return fencing.Unknown
		},
		Play:   func(what providertest.Capability) { injectFault(h, id, what) },
		Delay:  func(d time.Duration) { h.Intercept(drivertest.Delay[hetznerapi.Call](d, nil)) },
		LogIns: func() int { return len(h.Calls()) },
		Commands: func() (n int) {
			for _, c := range h.Calls() {
				if c.Name == "poweroff" || c.Name == "poweron" {
					n++
				}
			}
			return n
		},
	}
}

// TestConformance covers cloud servers. TestDedicated covers dedicated servers, which never read Off and are never
// powered off.
func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: start, Lacks: map[providertest.Capability]string{
		providertest.UUID:            "Hetzner does not report the SMBIOS UUID of a server",
		providertest.NoIdentity:      "Hetzner identifies servers by ID, so a response without an ID is invalid",
		providertest.CountsSessions:  "the API has no sessions",
		providertest.TellsPermission: "Hetzner reveals a token's permissions only when an action is attempted",
		providertest.Suspended:       "Hetzner has no suspended servers",
	}})
}
