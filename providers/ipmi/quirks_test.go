package ipmi_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/ipmi"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

// These tests cover misleading behaviour of real BMCs (docs/providers/ipmi.md).

var testSpec = providertest.Spec{
	UUID: "4c4c4544-0035-3410-8050-c6c04f314733", Serial: "SN4711",
	Operator: providers.Credentials{Username: "fencer", Password: "op-password"},
	Reader:   providers.Credentials{Username: "watcher", Password: "rd-password"},
}

// rig is a fixture with an in-process BMC.
type rig struct {
	*fixture
	bmc *ipmibmc.BMC
	m   providers.Machine
}

func newRig(t testing.TB, options string, suites ...uint8) *rig {
	t.Helper()
	m := labMachine(t, testSpec)
	// A power cycle ends immediately, so that the next reading shows it.
	c, err := ipmibmc.Start(m, ipmibmc.Config{Users: users(testSpec), CipherSuites: suites, CycleOff: time.Nanosecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return rigOf(newFixture(t, m, c.Addr(), options), c)
}

// newVirtualRig returns a rig on an in-memory network, for a test in a synctest bubble.
func newVirtualRig(t testing.TB, options string) *rig {
	t.Helper()
	const bmcAddress, relayAddress = "192.0.2.1:623", "192.0.2.2:623"
	network := memnet.New()
	t.Cleanup(network.Close)
	m := labMachine(t, testSpec)
	c, err := ipmibmc.Start(m, ipmibmc.Config{Users: users(testSpec), Conn: network.ListenPacket(bmcAddress)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	relay := startRelay(t, network.ListenPacket(relayAddress), func() (net.Conn, error) { return network.Dial(t.Context(), "udp", bmcAddress) })
	return rigOf(fixtureOf(m, relay, newDriverOn(t, network.Dial, options)), c)
}

func rigOf(b *fixture, c *ipmibmc.BMC) *rig {
	r := &rig{fixture: b, bmc: c, m: b.end.Machine}
	r.m.Node, r.m.Credentials = "node-1", testSpec.Operator
	r.m.Expected.UUID = testSpec.UUID
	return r
}

func (r *rig) read(t testing.TB, timeout time.Duration) fencing.Reading {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return r.end.Driver.Read(ctx, r.m)
}

func (r *rig) powerOff(t testing.TB, timeout time.Duration) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return r.end.Driver.PowerOff(ctx, r.m)
}

func wantPower(t testing.TB, r fencing.Reading, power fencing.PowerState, kind fencing.FailureKind) {
	t.Helper()
	if r.Power != power || r.Failure.Kind != kind {
		t.Errorf("got %v, failure %q; want %v, failure %q; message %q, raw %q", r.Power, r.Failure.Kind, power, kind, r.Failure.Message, r.Raw)
	}
}

// TestUnspecifiedErrorWhileTheBMCBoots covers a booting BMC that reports "unspecified error" and then
// "off". The error must be Unknown, so that the proof restarts.
func TestUnspecifiedErrorWhileTheBMCBoots(t *testing.T) {
	r := newRig(t, "")
	r.bmc.SetFaults(ipmibmc.Faults{Booting: true})
	got := r.read(t, callTimeout)
	wantPower(t, got, fencing.Unknown, fencing.Failed)
	if !strings.Contains(got.Failure.Message, "0xff (unspecified error)") {
		t.Errorf("got message %q, want the completion code and its meaning", got.Failure.Message)
	}
	r.bmc.SetFaults(ipmibmc.Faults{ReadsOff: true})
	wantPower(t, r.read(t, callTimeout), fencing.Off, fencing.NoFailure)
}

// TestPowerOffIsNotAPowerCycle checks that PowerOff sends a hard power-down, because a BMC can report a power cycle as
// complete before the machine is off. An accepted command must not affect the reading.
func TestPowerOffIsNotAPowerCycle(t *testing.T) {
	r := newRig(t, "")
	if err := r.powerOff(t, callTimeout); err != nil {
		t.Fatal(err)
	}
	wantPower(t, r.read(t, callTimeout), fencing.Off, fencing.NoFailure)
	if n := r.machine.History().Count(lab.PoweredOn); n != 1 || r.machine.Power() != lab.Off {
		t.Errorf("the machine was powered on %d times and is %v, want 1 time and Off", n, r.machine.Power())
	}
	r = newRig(t, "")
	r.bmc.SetFaults(ipmibmc.Faults{IgnoresControl: true})
	if err := r.powerOff(t, callTimeout); err != nil {
		t.Fatal(err)
	}
	wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
}

// TestCipherSuiteRefused checks that the driver tries the next cipher suite after a rejection, without an
// additional login attempt.
func TestCipherSuiteRefused(t *testing.T) {
	for name, suites := range map[string][]uint8{"only 3": {3}, "only 17": {17}} {
		t.Run(name, func(t *testing.T) {
			for _, options := range []string{`{"cipherSuites":[17,3]}`, `{"cipherSuites":[3,17]}`} {
				r := newRig(t, options, suites...)
				wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
				if n := r.relay.logIns(); n != 1 {
					t.Errorf("%s: got %d logins, want 1", options, n)
				}
			}
		})
	}
	r := newRig(t, `{"cipherSuites":[17]}`, 3)
	got := r.read(t, callTimeout)
	wantPower(t, got, fencing.Unknown, fencing.Failed)
	if !strings.Contains(got.Failure.Message, "cipher suite") {
		t.Errorf("got message %q, want one about the cipher suite", got.Failure.Message)
	}
}

// TestNoiseBeforeTheResponse checks that invalid datagrams before a response are ignored.
func TestNoiseBeforeTheResponse(t *testing.T) {
	r := newRig(t, "")
	r.relay.set(false, func(pkt []byte) []byte {
		r.relay.toDriver(noise(append([]byte(nil), pkt...)))
		r.relay.toDriver(nil)
		r.relay.toDriver([]byte("Unable to Get Channel Cipher Suites"))
		return pkt
	})
	wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
}

// TestPasswords checks that passwords of up to 20 bytes work with special characters, and that invalid credentials
// are rejected before a login.
func TestPasswords(t *testing.T) {
	for _, password := range []string{`pa$$ w"o'rd\`, "exactly-20-bytes-abc", "exactly-16-bytes", "ümläut"} {
		m := labMachine(t, testSpec)
		c, err := ipmibmc.Start(m, ipmibmc.Config{Users: []ipmibmc.User{{Name: "u", Password: password, Privilege: ipmibmc.ReadOnly}}})
		if err != nil {
			t.Fatal(err)
		}
		r := &rig{fixture: newFixture(t, m, c.Addr(), "")}
		r.m = providers.Machine{Address: c.Addr(), Credentials: providers.Credentials{Username: "u", Password: password}}
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
		_ = c.Close()
	}
	r := newRig(t, "")
	for _, c := range []providers.Credentials{
		{Username: "fencer", Password: "twenty-one-bytes-long"}, {Username: "seventeen-letters", Password: "x"},
		{Username: "a", Password: "b\x00c"}, {},
	} {
		r.m.Credentials = c
		got := r.read(t, callTimeout)
		wantPower(t, got, fencing.Unknown, fencing.Misconfigured)
		if strings.Contains(got.Failure.Message, "twenty-one") {
			t.Error("the message contains the password")
		}
	}
	if n := r.relay.logIns(); n != 0 {
		t.Errorf("got %d login attempts, want none", n)
	}
}

// TestEmptyAndShortReplies checks that a reply that is too short is not parsed as a chassis status.
func TestEmptyAndShortReplies(t *testing.T) {
	for name, f := range map[string]ipmibmc.Faults{"empty": {EmptyReply: true}, "short": {ShortReply: true}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, "")
			_ = r.machine.ForceOff("test")
			r.bmc.SetFaults(f)
			wantPower(t, r.read(t, callTimeout), fencing.Unknown, fencing.Malformed)
		})
	}
}

// TestRackWithoutPower checks that a BMC that loses power together with its machine proves nothing.
func TestRackWithoutPower(t *testing.T) {
	m := labMachine(t, testSpec)
	c, err := ipmibmc.Start(m, ipmibmc.Config{Users: users(testSpec), DiesWithMains: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	r := &rig{fixture: newFixture(t, m, c.Addr(), "")}
	r.m = providers.Machine{Address: c.Addr(), Credentials: testSpec.Reader}
	_ = m.PowerLoss("test")
	wantPower(t, r.read(t, 300*time.Millisecond), fencing.Unknown, fencing.TimedOut)
	if err := r.powerOff(t, 300*time.Millisecond); err == nil {
		t.Error("PowerOff succeeded although the BMC is down")
	}
}

// TestAnotherMachineResponds covers an address that leads to another machine, which is off. The reading must be an
// identity mismatch, and PowerOff must refuse.
func TestAnotherMachineResponds(t *testing.T) {
	r := newRig(t, "")
	r.bmc.SetFaults(ipmibmc.Faults{OtherMachine: true})
	got := r.read(t, callTimeout)
	wantPower(t, got, fencing.Off, fencing.NoFailure)
	if match, why := r.m.Expected.Match(got.Identity); match != fencing.IdentityMismatch {
		t.Errorf("got %v (%s), want an identity mismatch", match, why)
	}
	var e *providers.Error
	if err := r.powerOff(t, callTimeout); !errors.As(err, &e) || e.Kind != fencing.WrongMachine {
		t.Errorf("power off: got %v, want WrongMachine", err)
	}
}

// TestFalseOnIsReportedUnchanged checks that the driver reports a false On unchanged. Detecting false readings is the job of the safety
// rules.
func TestFalseOnIsReportedUnchanged(t *testing.T) {
	r := newRig(t, "")
	_ = r.machine.ForceOff("test")
	r.bmc.SetFaults(ipmibmc.Faults{ReadsOn: true})
	wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
}

// TestFaultBitsAreReported checks that a power fault appears in the raw text, and that the reading remains Off.
func TestFaultBitsAreReported(t *testing.T) {
	r := newRig(t, "")
	_ = r.machine.ForceOff("test")
	r.bmc.SetFaults(ipmibmc.Faults{PowerFault: true})
	got := r.read(t, callTimeout)
	wantPower(t, got, fencing.Off, fencing.NoFailure)
	if !strings.Contains(got.Raw, "power fault") || got.Hints.RestorePolicy != fencing.RestoreLastState {
		t.Errorf("got raw %q, restore %v; want a power fault and LastState", got.Raw, got.Hints.RestorePolicy)
	}
}

// TestLostPackets checks that a lost packet delays a reading, but does not fail it.
func TestLostPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newVirtualRig(t, "")
		lost := map[byte]bool{}
		r.relay.set(false, func(pkt []byte) []byte {
			if kind := pkt[5] & 0x3f; !lost[kind] {
				lost[kind] = true
				return nil
			}
			return pkt
		})
		got := r.read(t, 8*time.Second)
		wantPower(t, got, fencing.On, fencing.NoFailure)
		if len(lost) != 4 {
			t.Errorf("%d kinds of packets were lost, want 4", len(lost))
		}
	})
}

// TestLostRAKP4 checks that the driver logs in again within the reading, and closes the sessions that it gave up. A BMC that
// receives RAKP message 3 twice may change its keys, so each of those messages needs a login of its own.
func TestLostRAKP4(t *testing.T) {
	const rakp4 = 0x15
	for _, losses := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			r := newVirtualRig(t, "")
			var sent atomic.Int32 // without the replies to a cancellation, which have an error status
			r.relay.set(false, func(pkt []byte) []byte {
				if pkt[5]&0x3f == rakp4 && pkt[17] == 0 && int(sent.Add(1)) <= losses {
					return nil
				}
				return pkt
			})
			wantPower(t, r.read(t, 8*time.Second), fencing.On, fencing.NoFailure)
			synctest.Wait()
			if logins := r.relay.logIns(); logins != losses+1 || int(sent.Load()) != logins || r.bmc.Sessions() != 1 {
				t.Errorf("%d lost: got %d logins, %d RAKP messages 4 and %d open sessions; want %d, %[5]d and 1", losses, logins, sent.Load(), r.bmc.Sessions(), losses+1)
			}
		})
	}
}

// TestSlowBMC checks that the driver does not repeat RAKP 1 to a BMC that needs over a second per response.
// A login can use only the response to the last copy.
func TestSlowBMC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newVirtualRig(t, "")
		r.bmc.SetFaults(ipmibmc.Faults{Delay: 1100 * time.Millisecond})
		wantPower(t, r.read(t, 15*time.Second), fencing.On, fencing.NoFailure)
		if n := r.relay.logIns(); n != 1 {
			t.Errorf("RAKP 1 was sent %d times, want 1", n)
		}
	})
}

func TestIPv6(t *testing.T) {
	r := newRig(t, "")
	front, err := net.ListenUDP("udp6", &net.UDPAddr{IP: net.IPv6loopback})
	if err != nil {
		t.Skipf("NOT RUN: no IPv6 here: %v", err)
	}
	newRelayOn(t, front, r.bmc.Addr())
	_, port, _ := net.SplitHostPort(front.LocalAddr().String())
	for address, options := range map[string]string{
		"[::1]:" + port: "", "::1": `{"port":` + port + `}`, "[::1]": `{"port":` + port + `}`,
	} {
		r.m.Address, r.end.Driver = address, newDriver(t, options)
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
	}
}

func TestOptions(t *testing.T) {
	for options, wantText := range map[string]string{
		`{"cipherSuite":[3]}`: "cipherSuite", `{"cipherSuites":[0]}`: "cipherSuites[0]", `{"cipherSuites":[]}`: "at least one",
		`{"cipherSuites":[3,3]}`: "twice", `{"port":0}`: "port", `{"privilege":"root"}`: "privilege",
		`{"keepSession":"2m"}`: "keepSession", `{"keepSession":"soon"}`: "keepSession",
		`{"powerOffPrivilege":"User"}`: "powerOffPrivilege", `[]`: "options", `{} {}`: "more than one",
	} {
		if _, err := ipmi.New(providers.Settings{Options: []byte(options), Now: time.Now}); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%s: got %v, want an error with %q", options, err, wantText)
		}
	}
	if _, err := ipmi.New(providers.Settings{Now: time.Now, TLS: providers.TLS{Insecure: true}}); err == nil {
		t.Error("New accepted TLS settings")
	}
	r := newRig(t, "")
	for _, modify := range []func(*providers.Machine){
		func(m *providers.Machine) { m.Address = "" }, func(m *providers.Machine) { m.Address = "https://host" },
		func(m *providers.Machine) { m.Address = "host:0" }, func(m *providers.Machine) { m.Address = "host:99999" },
		func(m *providers.Machine) { m.Address = "[::1" }, func(m *providers.Machine) { m.Address = "user@host" },
		func(m *providers.Machine) { m.System = "1" }, func(m *providers.Machine) { m.Fingerprint = "00" },
	} {
		m := r.m
		modify(&m)
		got := r.end.Driver.Read(t.Context(), m)
		wantPower(t, got, fencing.Unknown, fencing.Misconfigured)
		var e *providers.Error
		if err := r.end.Driver.PowerOff(t.Context(), m); !errors.As(err, &e) || e.Kind != fencing.Misconfigured {
			t.Errorf("power off: got %v, want Misconfigured", err)
		}
	}
}
