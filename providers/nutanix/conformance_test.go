package nutanix_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/nutanix"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/prismapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serve starts a mock Prism Central with two clusters and one running machine in the first, and returns it with a
// driver.
func serve(t *testing.T, id, name string, now func() time.Time, accounts ...prismapi.Account) (*prismapi.Server, providers.Driver) {
	t.Helper()
	s := prismapi.Start(prismapi.Records{
		VMs:      []prismapi.VM{{ID: id, BIOS: id, Name: name, State: "ON", Cluster: "east", Host: "east-1"}},
		Clusters: []prismapi.Cluster{prismapi.Healthy("east"), prismapi.Healthy("west")},
	}, accounts...)
	t.Cleanup(s.Close)
	d, err := nutanix.New(providers.Settings{Name: "prism", TLS: providers.TLS{CA: s.CAPEM()}, Now: now})
	if err != nil {
		t.Fatal(err)
	}
	nutanix.Gather(d, time.Millisecond)
	nutanix.Unpaced(d)
	return s, d
}

type fault = func(http.ResponseWriter, *http.Request) bool

var hang = drivertest.WithoutCall(drivertest.Hang)

// onPath applies f only to requests whose path ends with end.
func onPath(end string, f fault) fault {
	return func(w http.ResponseWriter, r *http.Request) bool {
		return strings.HasSuffix(r.URL.Path, end) && f(w, r)
	}
}

func respondWith(status int, body string) fault {
	return drivertest.WithoutCall(drivertest.Respond[struct{}](status, body))
}

func start(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	s, d := serve(t, spec.UUID, spec.Serial, time.Now,
		prismapi.Account{Name: spec.Operator.Username, Password: spec.Operator.Password},
		prismapi.Account{Name: spec.Reader.Username, Password: spec.Reader.Password, ReadOnly: true})
	vendorStates := map[fencing.PowerState]string{fencing.On: "ON", fencing.Off: "OFF", fencing.Suspended: "PAUSED"}
	prefix := `{"data":{"extId":"` + spec.UUID + `","cluster":{"extId":"east"}`
	faults := map[providertest.Capability]fault{
		providertest.Hangs:      hang,
		providertest.HangsLater: onPath("/hosts", hang),
		providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
		providertest.Truncated:  onPath("/vms/"+spec.UUID, respondWith(http.StatusOK, prefix+`,"powerState":"OFF"`)),
		providertest.NoState:    onPath("/vms/"+spec.UUID, respondWith(http.StatusOK, prefix+`}}`)),
		providertest.Busy:       respondWith(http.StatusServiceUnavailable, ""),
	}
	return &providertest.Endpoint{
		Driver: d, Machine: providers.Machine{Address: s.Addr(), System: "nutanix://" + spec.UUID},
		Identity: fencing.Identity{UUID: spec.UUID, InstanceID: spec.UUID},
		LogIns:   s.Logins, Commands: s.Commands,
		Set: func(p fencing.PowerState) { s.With(func(r *prismapi.Records) { r.VMs[0].State = vendorStates[p] }) },
		Get: func() (is fencing.PowerState) {
			s.With(func(r *prismapi.Records) {
				for p, vendorState := range vendorStates {
					if r.VMs[0].State == vendorState {
						is = p
					}
				}
			})
			return is
		},
		Play: func(c providertest.Capability) {
			s.Intercept(faults[c])
			if c == providertest.Closed {
				s.Close()
			}
		},
		Delay: func(d time.Duration) {
			s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
				select {
				case <-time.After(d):
					return false
				case <-r.Context().Done():
					return true
				}
			})
		},
	}
}

func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: start, Lacks: map[providertest.Capability]string{
		providertest.CountsSessions:  "the API has no logout, so a session ends only by expiring",
		providertest.PoweringOff:     "a guest that is shutting down is reported as ON",
		providertest.NoIdentity:      "every virtual machine has a UUID",
		providertest.TellsPermission: "Prism Central does not report an account's permissions",
	}})
}
