package vsphere_test

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/vmware/govmomi/vim25/mo"
	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/providers/vsphere"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newDriver returns a driver whose keepSession option is keep.
func newDriver(t testing.TB, keep string, trust providers.TLS) providers.Driver {
	t.Helper()
	d, err := vsphere.New(providers.Settings{
		Name: "vc", TLS: trust, Now: time.Now, Options: fmt.Appendf(nil, `{"keepSession": %q}`, keep),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.(io.Closer).Close() })
	return d
}

type handler = func(http.ResponseWriter, *http.Request, vcenter.Call) bool

var hang = drivertest.Hang[vcenter.Call]

var respondWith = drivertest.Respond[vcenter.Call]

// onMethod applies h only to calls of one method.
func onMethod(method string, h handler) handler {
	return func(w http.ResponseWriter, r *http.Request, c vcenter.Call) bool {
		return c.Method == method && h(w, r, c)
	}
}

const truncatedEnvelope = `<?xml version="1.0" encoding="UTF-8"?><soapenv:Envelope xmlns:soapenv="http://schemas.xmlsoap.org/soap/envelope/"><soapenv:Body><Retrieve`

var faults = map[providertest.Capability]handler{
	providertest.Hangs:      hang,
	providertest.HangsLater: onMethod("RetrievePropertiesEx", hang),
	providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
	providertest.Truncated:  respondWith(http.StatusOK, truncatedEnvelope),
	providertest.Busy:       respondWith(http.StatusServiceUnavailable, "no healthy upstream"),
}

func start(t *testing.T, spec providertest.Spec, keep string) *providertest.Endpoint {
	m := lab.New(lab.Config{Name: spec.Serial, UUID: lab.MustUUID(spec.UUID), Running: true, ShutdownTime: time.Hour})
	t.Cleanup(m.Close)
	s, err := vcenter.Start(vcenter.Config{Machines: []*lab.Machine{m}, Accounts: []vcenter.Account{
		{Name: spec.Operator.Username, Password: spec.Operator.Password},
		{Name: spec.Reader.Username, Password: spec.Reader.Password, ReadOnly: true},
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return &providertest.Endpoint{
		Driver: newDriver(t, keep, providers.TLS{CA: s.CAPEM()}),
		// System keeps the driver on this machine when the suite expects a different identity.
		Machine:  providers.Machine{Address: s.Addr(), System: spec.UUID, Fingerprint: s.Fingerprint()},
		Identity: fencing.Identity{UUID: spec.UUID, InstanceID: spec.UUID},
		Set:      func(p fencing.PowerState) { labfixture.SetPower(m, p) },
		Get:      func() fencing.PowerState { return labfixture.Power(m) },
		Play: func(c providertest.Capability) {
			s.Lose(m, c == providertest.NoState)
			if c == providertest.NoState {
				s.Change(m, func(vm *mo.VirtualMachine) { vm.Runtime.PowerState = "" })
			}
			s.Intercept(faults[c])
			if c == providertest.Closed {
				s.Close()
			}
		},
		Delay:    func(d time.Duration) { s.Intercept(drivertest.Delay[vcenter.Call](d, nil)) },
		LogIns:   func() int { return s.Count("Login") },
		Sessions: s.Sessions,
		Commands: func() int { return s.Count("PowerOffVM_Task", "PowerOnVM_Task") },
	}
}

func conformance(t *testing.T, keep string, lacks map[providertest.Capability]string) {
	lacks[providertest.NoIdentity] = "vCenter looks up machines by UUID, so it cannot find a machine that has none"
	providertest.Run(t, providertest.Harness{Lacks: lacks, Start: func(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
		return start(t, spec, keep)
	}})
}

func TestConformance(t *testing.T) { conformance(t, "0s", map[providertest.Capability]string{}) }

func TestConformanceWithKeptSessions(t *testing.T) {
	conformance(t, "1m", map[providertest.Capability]string{providertest.CountsSessions: "the driver deliberately keeps sessions open; TestSessions counts them"})
}
