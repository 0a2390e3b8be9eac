package webhook_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/webhook"
	"github.com/nodefence/nodefence/test/lab/webhookapi"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newDriver(t testing.TB, url string, ca []byte) providers.Driver {
	t.Helper()
	d, err := webhook.New(providers.Settings{Name: "own", TLS: providers.TLS{CA: ca}, Now: time.Now, Options: fmt.Appendf(nil, `{"url": %q}`, url)})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

type handler = func(http.ResponseWriter, *http.Request, webhookapi.Call) bool

var hang = drivertest.Hang[webhookapi.Call]

var hangHalfway = drivertest.HangMidResponse[webhookapi.Call](`{"version": 1, "power": "Off"`)

// endpoints holds each test's endpoint, which serves all of that test's machines.
var endpoints = map[*testing.T]*webhookapi.Server{}

func start(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	s := endpoints[t]
	if s == nil {
		s = webhookapi.Start(
			webhookapi.Key{Name: spec.Operator.Username, Secret: spec.Operator.Password},
			webhookapi.Key{Name: spec.Reader.Username, Secret: spec.Reader.Password, ReadOnly: true},
		)
		endpoints[t] = s
		t.Cleanup(func() {
			delete(endpoints, t)
			s.Close()
		})
	}
	machine := "rack-1/" + spec.Serial
	s.Put(webhookapi.Machine{Name: machine, Power: "On", UUID: spec.UUID, Serial: spec.Serial})
	// signed returns a handler that signs and sends body, with %s replaced by the nonce.
	signed := func(body string) handler {
		return func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) bool {
			s.Sign(w, c, strings.ReplaceAll(body, "%s", c.Nonce), time.Now())
			return true
		}
	}
	faults := map[providertest.Capability]handler{
		providertest.Hangs:      hang,
		providertest.HangsLater: hangHalfway,
		providertest.Garbage:    signed("\x00\xff{]"),
		providertest.Truncated:  signed(`{"version": 1, "nonce": "%s", "machine": "` + machine + `", "power": "Off"`),
		providertest.NoState:    signed(`{"version": 1, "nonce": "%s", "machine": "` + machine + `", "identity": {"uuid": "` + spec.UUID + `"}, "ageSeconds": 0}`),
		providertest.Busy: func(w http.ResponseWriter, _ *http.Request, _ webhookapi.Call) bool {
			w.WriteHeader(http.StatusServiceUnavailable)
			return true
		},
		providertest.RefusesWhenOff: func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) bool {
			if c.Action != "status" {
				w.WriteHeader(http.StatusInternalServerError)
			}
			return c.Action != "status"
		},
	}
	count := func(match func(webhookapi.Call) bool) (n int) {
		for _, c := range s.Calls() {
			if match(c) {
				n++
			}
		}
		return n
	}
	return &providertest.Endpoint{
		Driver:  newDriver(t, s.URL(), nil),
		Machine: providers.Machine{Address: machine, Fingerprint: s.Fingerprint()},
		Set: func(p fencing.PowerState) {
			m := s.Get(machine)
			m.Power = p.String()
			s.Put(m)
		},
		Get: func() (p fencing.PowerState) {
			if err := p.UnmarshalText([]byte(s.Get(machine).Power)); err != nil {
				t.Error(err)
			}
			return p
		},
		Play: func(c providertest.Capability) {
			s.Intercept(faults[c])
			m := s.Get(machine)
			if m.UUID, m.Serial = spec.UUID, spec.Serial; c == providertest.NoIdentity {
				m.UUID, m.Serial = "", ""
			}
			if s.Put(m); c == providertest.Closed {
				s.Close()
			}
		},
		Delay:    func(d time.Duration) { s.Intercept(drivertest.Delay[webhookapi.Call](d, nil)) },
		LogIns:   func() int { return count(func(webhookapi.Call) bool { return true }) },
		Commands: func() int { return count(func(c webhookapi.Call) bool { return c.Action != "status" }) },
	}
}

func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: start, Lacks: map[providertest.Capability]string{
		providertest.CountsSessions: "the protocol has no sessions",
	}})
}
