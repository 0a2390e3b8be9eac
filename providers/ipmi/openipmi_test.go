//go:build integration

package ipmi_test

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/ipmisim"
	"github.com/nodefence/nodefence/test/peers"
)

// TestConformanceSimulator runs the suite against ipmi_sim, which is independent of go-ipmi.
func TestConformanceSimulator(t *testing.T) {
	peers.Require(t, "ipmi_sim")
	providertest.Run(t, providertest.Harness{
		Start: func(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
			m := labMachine(t, spec)
			sim, err := ipmisim.Start(t.Context(), m, ipmisim.Config{Users: users(spec)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(sim.Close)
			b := newFixture(t, m, sim.Addr(), "")
			b.end.Play = func(f providertest.Capability) {
				sim.SetScriptFails(f == providertest.Busy)
				b.injectFault(f)
			}
			return b.end
		},
		Lacks: map[providertest.Capability]string{
			providertest.NoState:        "ipmi_sim always returns the full chassis status; the in-process BMC covers this case",
			providertest.NoIdentity:     "ipmi_sim reads its GUID from its configuration at startup; the in-process BMC covers this case",
			providertest.RefusesWhenOff: "ipmi_sim accepts a power-off in every state; the in-process BMC covers this case",
			providertest.Privileges:     "ipmi_sim enforces a session's privilege level, but lets any account request any level; the in-process BMC covers this case",
			providertest.CountsSessions: "ipmi_sim does not report how many sessions are open",
		},
		// The simulator handles one request at a time, and its script takes 30 ms.
		Impatient: 600 * time.Millisecond,
	})
}

// TestAuditOfTheSimulator audits OpenIPMI's ipmi_sim, which accepts whatever its configuration allows.
func TestAuditOfTheSimulator(t *testing.T) {
	peers.Require(t, "ipmi_sim")
	m := labMachine(t, testSpec)
	sim, err := ipmisim.Start(t.Context(), m, ipmisim.Config{Users: users(testSpec)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sim.Close)
	got, err := audit(t, newDriver(t, ""), sim.Addr(), 10*time.Second)
	if want := []string{"NoAuthentication", "CipherSuiteZero", "OnlyWeakCipherSuites", "PasswordHash"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("found %v, want %v; %v", got, want, err)
	}
	// Confirm the weakness: cipher suite 0 accepts a wrong password.
	exe := peers.Require(t, "ipmitool")
	out, err := exec.CommandContext(t.Context(), exe, "-I", "lanplus", "-H", sim.Host(), "-p", strconv.Itoa(sim.Port()),
		"-C", "0", "-U", testSpec.Operator.Username, "-P", "wrong", "-L", "OPERATOR", "power", "status").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "Chassis Power is on") {
		t.Errorf("wrong password with cipher suite 0: got %v (%s), want the power state", err, out)
	}
}

func TestCipherSuiteRefusedBySimulator(t *testing.T) {
	peers.Require(t, "ipmi_sim")
	m := labMachine(t, testSpec)
	sim, err := ipmisim.Start(t.Context(), m, ipmisim.Config{Users: users(testSpec)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sim.Close)
	b := newFixture(t, m, sim.Addr(), "")
	r := &rig{fixture: b, m: b.end.Machine}
	r.m.Credentials = testSpec.Reader
	wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
	r.m.Credentials.Password = "wrong"
	wantPower(t, r.read(t, callTimeout), fencing.Unknown, fencing.Unauthorized)
	if n := r.relay.logIns(); n != 2 {
		t.Errorf("got %d login attempts, want one for each of the 2 passwords", n)
	}
	_ = sim.Stop()
	wantPower(t, r.read(t, 300*time.Millisecond), fencing.Unknown, fencing.TimedOut)
	_ = sim.Continue()
	sim.Kill()
	r.m.Address = sim.Addr()
	wantPower(t, r.read(t, callTimeout), fencing.Unknown, fencing.Unreachable)
}
