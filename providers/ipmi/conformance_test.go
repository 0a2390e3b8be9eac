package ipmi_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/hosts"
	"github.com/nodefence/nodefence/providers/ipmi"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newDriver(t testing.TB, options string) providers.Driver {
	t.Helper()
	return newDriverOn(t, nil, options)
}

func newDriverOn(t testing.TB, dial hosts.DialFunc, options string) providers.Driver {
	t.Helper()
	d, err := ipmi.New(providers.Settings{Name: "test", Options: []byte(options), Now: time.Now, Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.(io.Closer).Close() })
	return d
}

// fixture is a machine and a driver that reaches the machine's BMC through a relay.
type fixture struct {
	machine *lab.Machine
	relay   *relay
	end     *providertest.Endpoint
}

// newFixture puts a relay in front of the BMC at addr.
func newFixture(t testing.TB, m *lab.Machine, addr, options string) *fixture {
	t.Helper()
	return fixtureOf(m, newRelay(t, addr), newDriver(t, options))
}

func fixtureOf(m *lab.Machine, r *relay, d providers.Driver) *fixture {
	b := &fixture{machine: m, relay: r}
	b.end = &providertest.Endpoint{
		Driver:  d,
		Machine: providers.Machine{Address: b.relay.addr()},
		Set:     func(p fencing.PowerState) { labfixture.SetPower(m, p) },
		Get:     func() fencing.PowerState { return labfixture.Power(m) },
		Delay:   b.relay.setDelay,
		LogIns:  b.relay.logIns,
		Commands: func() (n int) {
			for _, e := range m.History() {
				if strings.HasPrefix(e.By, "ipmi") {
					n++
				}
			}
			return n
		},
	}
	return b
}

// injectFault injects a network fault, and reports whether the relay can simulate it.
func (f *fixture) injectFault(c providertest.Capability) bool {
	switch c {
	case providertest.Healthy:
		f.relay.set(false, nil)
	case providertest.Hangs:
		f.relay.set(true, nil)
	case providertest.HangsLater:
		f.relay.set(false, dropSessionPackets)
	case providertest.Garbage:
		f.relay.set(false, noise)
	case providertest.Truncated:
		f.relay.set(false, truncate)
	case providertest.Closed:
		f.relay.close()
	default:
		return false
	}
	return true
}

func labMachine(t testing.TB, spec providertest.Spec) *lab.Machine {
	t.Helper()
	m := lab.New(lab.Config{
		Name: spec.Serial, UUID: lab.MustUUID(spec.UUID), Serial: spec.Serial, Running: true, ShutdownTime: time.Hour, Restore: lab.LastState,
	})
	t.Cleanup(m.Close)
	return m
}

func users(spec providertest.Spec) []ipmibmc.User {
	return []ipmibmc.User{
		{Name: spec.Operator.Username, Password: spec.Operator.Password, Privilege: ipmibmc.Operator},
		{Name: spec.Reader.Username, Password: spec.Reader.Password, Privilege: ipmibmc.ReadOnly},
	}
}

// startBMC returns a Harness.Start function for the in-process BMC.
func startBMC(options string, suites ...uint8) func(*testing.T, providertest.Spec) *providertest.Endpoint {
	return func(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
		m := labMachine(t, spec)
		c, err := ipmibmc.Start(m, ipmibmc.Config{Users: users(spec), CipherSuites: suites})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		b := newFixture(t, m, c.Addr(), options)
		b.end.Sessions = c.Sessions
		b.end.Play = func(f providertest.Capability) {
			c.SetFaults(ipmibmc.Faults{
				EmptyReply: f == providertest.NoState, Busy: f == providertest.Busy,
				ZeroGUID: f == providertest.NoIdentity, RefusesControl: f == providertest.RefusesWhenOff,
			})
			b.injectFault(f)
		}
		return b.end
	}
}

func TestConformance(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: startBMC(""), Lacks: map[providertest.Capability]string{
		providertest.CountsSessions: "the driver keeps sessions open; TestKeptSession and TestConformanceSuite3 count them",
	}})
}

func TestConformanceSuite3(t *testing.T) {
	providertest.Run(t, providertest.Harness{Start: startBMC(`{"keepSession": "0s"}`, 3)})
}
