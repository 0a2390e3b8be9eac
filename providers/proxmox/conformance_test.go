package proxmox_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/proxmox"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newDriver(t testing.TB, s *pveapi.Server) providers.Driver {
	t.Helper()
	d, err := proxmox.New(providers.Settings{Name: "pve", TLS: providers.TLS{CA: s.CAPEM()}, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var vendorStates = map[fencing.PowerState][2]string{
	fencing.On: {"running", "running"}, fencing.Off: {"stopped", ""}, fencing.PoweringOff: {"running", "shutdown"}, fencing.Suspended: {"running", "paused"},
}

var hang = drivertest.WithoutCall(drivertest.Hang)

// onState applies f only to status requests and power commands.
func onState(f func(http.ResponseWriter, *http.Request) bool) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		return strings.Contains(r.URL.Path, "/status/") && f(w, r)
	}
}

func respondWith(status int, body string) func(http.ResponseWriter, *http.Request) bool {
	return drivertest.WithoutCall(drivertest.Respond[struct{}](status, body))
}

var faults = map[providertest.Capability]func(http.ResponseWriter, *http.Request) bool{
	providertest.Hangs:      hang,
	providertest.HangsLater: onState(hang),
	providertest.Garbage:    respondWith(http.StatusOK, "\x00\xff{]"),
	providertest.Truncated:  onState(respondWith(http.StatusOK, `{"data":{"status":"stopped","qmpst`)),
	providertest.NoState:    onState(respondWith(http.StatusOK, `{"data":{"vmid":100,"ha":{"managed":0}}}`)),
	providertest.Busy: func(w http.ResponseWriter, _ *http.Request) bool {
		pveapi.Refuse(w, http.StatusServiceUnavailable, "too many connections")
		return true
	},
}

var ids atomic.Int32

func start(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	s := pveapi.Start(
		pveapi.Token{ID: spec.Operator.Username, Secret: spec.Operator.Password},
		pveapi.Token{ID: spec.Reader.Username, Secret: spec.Reader.Password, ReadOnly: true},
	)
	t.Cleanup(s.Close)
	id := 100 + int(ids.Add(1))
	s.Put(pveapi.VM{ID: id, Name: spec.Serial, Node: "pve-2", UUID: spec.UUID, Status: "running", QMP: "running"})
	change := func(f func(*pveapi.VM)) {
		v := s.Get(id)
		f(&v)
		s.Put(v)
	}
	return &providertest.Endpoint{
		Driver:   newDriver(t, s),
		Machine:  providers.Machine{Address: s.Addr(), System: spec.Serial, Fingerprint: fingerprint(t, s)},
		Identity: fencing.Identity{UUID: spec.UUID},
		Set: func(p fencing.PowerState) {
			change(func(v *pveapi.VM) { v.Status, v.QMP = vendorStates[p][0], vendorStates[p][1] })
		},
		Get: func() fencing.PowerState {
			v := s.Get(id)
			for p, w := range vendorStates {
				if v.Status == w[0] && v.QMP == w[1] {
					return p
				}
			}
			return fencing.Unknown
		},
		Play: func(c providertest.Capability) {
			s.Intercept(faults[c])
			change(func(v *pveapi.VM) {
				if v.UUID = spec.UUID; c == providertest.NoIdentity {
					v.UUID = ""
				}
			})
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
		LogIns: func() int { return len(s.Calls()) },
		Commands: func() (n int) {
			for _, c := range s.Calls() {
				if c.Command() {
					n++
				}
			}
			return n
		},
	}
}

func fingerprint(t testing.TB, s *pveapi.Server) string {
	t.Helper()
	shown, err := providers.ShownCertificates(t.Context(), s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	return providers.FingerprintOf(shown[0])
}

func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: start, Lacks: map[providertest.Capability]string{
		providertest.CountsSessions: "API tokens need no session",
	}})
}
