package libvirt_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/libvirt"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newDriver(t testing.TB, options string, tls providers.TLS) providers.Driver {
	t.Helper()
	d, err := libvirt.New(providers.Settings{Name: "kvm", TLS: tls, Options: []byte(options), Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// knownHostsOption returns the option that trusts the SSH servers in front of a daemon.
func knownHostsOption(d *libvirthost.Daemon) string {
	return fmt.Sprintf(`"knownHostsFile": %q`, d.KnownHosts())
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// faultReplies maps the suite's faults to functions that rewrite the daemon's replies. A nil reply is never sent.
var faultReplies = map[providertest.Capability]func(procedure uint32, packet []byte) []byte{
	providertest.HangsLater: func(procedure uint32, packet []byte) []byte {
		if procedure == libvirthost.ProcGetState {
			return nil
		}
		return packet
	},
	// This length is shorter than a header.
	providertest.Garbage:   func(_ uint32, packet []byte) []byte { return append([]byte{0, 0, 0, 1}, packet[4:]...) },
	providertest.Truncated: func(_ uint32, packet []byte) []byte { return packet[:len(packet)-3] },
	providertest.NoState:   state(0, 0),
	providertest.Busy: func(procedure uint32, packet []byte) []byte {
		if procedure == libvirthost.ProcGetState {
			return libvirthost.Refusal(packet, 68, "Timed out during operation: cannot acquire state change lock (held by monitor=remoteDispatchDomainSave)")
		}
		return packet
	},
}

// state rewrites replies to report a state that libvirt's test driver cannot produce.
func state(state, reason uint32) func(uint32, []byte) []byte {
	return func(procedure uint32, packet []byte) []byte {
		if procedure == libvirthost.ProcGetState {
			return libvirthost.WithBody(packet, state, reason)
		}
		return packet
	}
}

func start(t *testing.T, d *libvirthost.Daemon, spec providertest.Spec) *providertest.Endpoint {
	s, err := d.ServeSSH(
		libvirthost.Account{Name: spec.Operator.Username, Password: spec.Operator.Password},
		libvirthost.Account{Name: spec.Reader.Username, Password: spec.Reader.Password, ReadOnly: true},
	)
	check(t, err)
	t.Cleanup(s.Close)
	check(t, d.Define(spec.Serial, spec.UUID))
	do := func(ops ...libvirthost.Operation) {
		for _, op := range ops {
			check(t, d.Do(spec.Serial, op))
		}
	}
	shuttingDown := false
	return &providertest.Endpoint{
		Driver:   newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{}),
		Machine:  providers.Machine{Address: "test+ssh://" + s.Addr() + "/default", System: spec.Serial},
		Identity: fencing.Identity{UUID: spec.UUID},
		Set: func(p fencing.PowerState) {
			if shuttingDown = p == fencing.PoweringOff; shuttingDown {
				s.Change(state(4, 1))
				return
			}
			do(map[fencing.PowerState][]libvirthost.Operation{
				fencing.On: {libvirthost.Create, libvirthost.Resume}, fencing.Off: {libvirthost.Destroy}, fencing.Suspended: {libvirthost.Suspend},
			}[p]...)
		},
		Get: func() fencing.PowerState {
			state, _, err := d.State(spec.Serial)
			check(t, err)
			if shuttingDown {
				return fencing.PoweringOff
			}
			return map[int32]fencing.PowerState{1: fencing.On, 3: fencing.Suspended, 5: fencing.Off}[state]
		},
		Play: func(c providertest.Capability) {
			if c == providertest.Closed {
				s.Close()
			}
			s.Silence(c == providertest.Hangs)
			s.Change(faultReplies[c])
		},
		Delay:    s.Delay,
		LogIns:   s.LogIns,
		Sessions: s.Sessions,
		Commands: func() (n int) {
			for _, c := range s.Calls() {
				if c == libvirthost.ProcDomainDestroy || c == libvirthost.ProcDomainCreate {
					n++
				}
			}
			return n
		},
	}
}

func TestConformance(t *testing.T) {
	d, err := libvirthost.Simulate(t.Context())
	check(t, err)
	t.Cleanup(d.Close)
	conformance(t, d)
}

func conformance(t *testing.T, d *libvirthost.Daemon) {
	providertest.Run(t, providertest.Harness{
		Start: func(t *testing.T, spec providertest.Spec) *providertest.Endpoint { return start(t, d, spec) },
		Lacks: map[providertest.Capability]string{
			providertest.NoIdentity: "every domain has a UUID",
		},
	})
}

const nodeUUID = "7c9e6679-7425-40de-944b-e07fc1f90ae7"

var account = libvirthost.Account{Name: "fence", Password: "example-secret"}

// machine returns the machine with nodeUUID. It is reached through s, unless s is nil.
func machine(s *libvirthost.SSH) providers.Machine {
	m := providers.Machine{
		Node: "node-1", Expected: fencing.Expectation{Identity: fencing.Identity{UUID: nodeUUID}},
		Credentials: providers.Credentials{Username: account.Name, Password: account.Password},
	}
	if s != nil {
		m.Address = "test+ssh://" + s.Addr() + "/default"
	}
	return m
}

func want(t *testing.T, what string, r fencing.Reading, power fencing.PowerState, kind fencing.FailureKind, wantText string) {
	t.Helper()
	if r.Power != power || r.Failure.Kind != kind || !strings.Contains(r.Failure.Message+r.Raw, wantText) {
		t.Errorf("%s: got %s, failure %q: %s %s; want %s, %q with %q", what, r.Power, r.Failure.Kind, r.Failure.Message, r.Raw, power, kind, wantText)
	}
}
