package azure_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/azure"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/azureapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newDriver returns a driver for s. It appends more to the JSON options.
func newDriver(t testing.TB, s *azureapi.Server, more string) providers.Driver {
	t.Helper()
	d, err := azure.New(providers.Settings{
		Name: "vms", TLS: providers.TLS{CA: s.CAPEM()}, Now: time.Now,
		Options: fmt.Appendf(nil, `{"endpoint": %q, "authority": %[1]q, "tenant": %q, "callsPerSecond": 1000%s}`, s.URL(), azureapi.Tenant, more),
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var codes = map[fencing.PowerState][]string{
	fencing.On: azureapi.Settled("running"), fencing.Off: azureapi.Settled("stopped"),
	fencing.PoweringOff: {"ProvisioningState/updating", "PowerState/stopping"},
	fencing.Suspended:   append(azureapi.Settled("deallocated"), "HibernationState/Hibernated"),
}

func actualPower(m azureapi.Machine) fencing.PowerState {
	for p, c := range codes {
		if slices.Equal(m.Codes, c) {
			return p
		}
	}
	return fencing.Unknown
}

type intercept = func(http.ResponseWriter, *http.Request, azureapi.Call) bool

var hang = drivertest.Hang[azureapi.Call]

// respondWith returns an interceptor that sends the same response to every Get and List.
func respondWith(status int, body string) intercept {
	isRead := func(c azureapi.Call) bool { return c.Name == "Get" || c.Name == "List" }
	return drivertest.Only(isRead, drivertest.Respond[azureapi.Call](status, body))
}

var hangMidResponse = drivertest.Only(func(c azureapi.Call) bool { return c.Name == "Get" }, drivertest.HangMidResponse[azureapi.Call](`{"id": "`))

func injectFault(s *azureapi.Server, m azureapi.Machine, c providertest.Capability) {
	m = s.Get(m.Set, m.Name)
	m.Strict = c == providertest.RefusesWhenOff
	s.Put(m)
	s.Intercept(map[providertest.Capability]intercept{
		providertest.Hangs:      hang,
		providertest.HangsLater: hangMidResponse,
		providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
		providertest.Truncated:  respondWith(http.StatusOK, `{"id": "`+m.ID()+`", "properties": {"instanceView": {"statuses": [{"code": "PowerState/stopped"}`),
		providertest.NoState:    respondWith(http.StatusOK, `{"id": "`+m.ID()+`", "properties": {"vmId": "`+m.UUID+`", "instanceView": {"statuses": [{"code": "ProvisioningState/succeeded"}]}}}`),
		providertest.Busy: func(w http.ResponseWriter, _ *http.Request, c azureapi.Call) bool {
			if c.Name != "Get" {
				return false
			}
			azureapi.WriteError(w, http.StatusServiceUnavailable, "ServerTimeout", "The request timed out.")
			return true
		},
	}[c])
	if c == providertest.Closed {
		s.Close()
	}
}

// start creates a machine in the scale set, or a standalone machine if set is empty.
func start(t *testing.T, spec providertest.Spec, set string) *providertest.Endpoint {
	s := drivertest.Server(t, func() *azureapi.Server {
		return azureapi.Start(
			azureapi.Client{ID: spec.Operator.Username, Secret: spec.Operator.Password},
			azureapi.Client{ID: spec.Reader.Username, Secret: spec.Reader.Password, ReadOnly: true},
		)
	})
	m := azureapi.Machine{Set: set, Name: "vm" + spec.UUID[30:], UUID: spec.UUID, Codes: codes[fencing.On]}
	s.Put(m)
	count := func(names ...string) (n int) {
		for _, c := range s.Calls() {
			if slices.Contains(names, c.Name) {
				n++
			}
		}
		return n
	}
	return &providertest.Endpoint{
		Driver:   newDriver(t, s, ""),
		Machine:  providers.Machine{Address: "azure://" + m.ID()},
		Identity: fencing.Identity{UUID: spec.UUID, InstanceID: strings.ToLower(m.ID())},
		Set: func(p fencing.PowerState) {
			now := s.Get(m.Set, m.Name)
			now.Codes, now.Next = codes[p], nil
			s.Put(now)
		},
		Get:  func() fencing.PowerState { return actualPower(s.Get(m.Set, m.Name)) },
		Play: func(c providertest.Capability) { injectFault(s, m, c) },
		Delay: func(d time.Duration) {
			s.Intercept(drivertest.Delay(d, func(c azureapi.Call) bool { return c.Name == "Get" }))
		},
		LogIns:   func() int { return count("LogIn") },
		Commands: func() int { return count("PowerOff", "Start") },
	}
}

func TestConformance(t *testing.T) {
	for name, set := range map[string]string{"virtual machine": "", "scale set": "aks-workers-1-vmss"} {
		t.Run(name, func(t *testing.T) {
			providertest.Run(t, providertest.Harness{
				Start: func(t *testing.T, spec providertest.Spec) *providertest.Endpoint { return start(t, spec, set) },
				Lacks: map[providertest.Capability]string{
					providertest.NoIdentity:     "Azure identifies machines by resource ID, so a response without an ID is invalid",
					providertest.CountsSessions: "the API has no sessions",
				},
			})
		})
	}
}
