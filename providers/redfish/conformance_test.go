package redfish_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newDriver(t testing.TB, b *redfishbmc.BMC, options string) providers.Driver {
	t.Helper()
	s := providers.Settings{Name: "rack-1", Options: []byte(options), Now: time.Now}
	if b != nil {
		s.TLS.CA = b.CAPEM()
	}
	return newFrom(t, s)
}

// newFrom returns a driver that logs out before its endpoint is closed.
func newFrom(t testing.TB, s providers.Settings) providers.Driver {
	t.Helper()
	d, err := redfish.New(s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.(io.Closer).Close() })
	return d
}

// harness starts the lab's service for the suite.
func harness(options string, lacks map[providertest.Capability]string) providertest.Harness {
	return providertest.Harness{Lacks: lacks, Start: func(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
		b, end := labfixture.Redfish(t, spec, strings.Contains(options, "basicAuth"))
		end.Driver = newDriver(t, nil, options)
		end.Machine = providers.Machine{Address: b.Addr(), Fingerprint: b.Fingerprint()}
		return end
	}}
}

func TestConformance(t *testing.T) {
	providertest.Run(t, harness("", map[providertest.Capability]string{
		providertest.CountsSessions: "the driver deliberately keeps sessions open; TestKeptSession counts them",
	}))
}

func TestConformanceLoggingOut(t *testing.T) { providertest.Run(t, harness(loggingOut, nil)) }

func TestConformanceBasicAuth(t *testing.T) {
	providertest.Run(t, harness(`{"basicAuth": true}`, nil))
}

func newWithOptions(options string) (providers.Driver, error) {
	return redfish.New(providers.Settings{Name: "rack-1", Options: []byte(options), Now: time.Now})
}
