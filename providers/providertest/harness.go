package providertest

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Harness adapts a driver and its test endpoint to the suite.
type Harness struct {
	// Start creates the machine in spec, an endpoint and a driver. It cleans up with t.Cleanup.
	Start func(t *testing.T, spec Spec) *Endpoint
	// Lacks lists what the harness cannot simulate, with the reason. Tests that need it do
	// not apply; everything else must work.
	Lacks map[Capability]string
	// Timeout is enough for one healthy call. Zero means 20 s.
	Timeout time.Duration
	// Impatient is the deadline for calls that may time out. It should allow a healthy call, so that
	// the driver reaches the fault. Zero means 400 ms.
	Impatient time.Duration
	// Slack is how late a call may return after its context ends. Zero means 10 s, which only
	// catches a call that ignores its context.
	Slack time.Duration
}

// Spec describes the machine and accounts that Harness.Start must create.
type Spec struct {
	// UUID and Serial are the machine's, as a Node would report them.
	UUID, Serial string
	// Operator may power the machine off. Reader may only read.
	Operator, Reader providers.Credentials
}

// Endpoint is one machine behind one endpoint, with the suite's controls. A function may be nil if
// the harness lacks its capability.
type Endpoint struct {
	Driver providers.Driver
	// Machine has Address and, if needed, System and Fingerprint. The suite fills in the rest.
	Machine providers.Machine
	// Identity is the identity that the machine reports. If empty, it is the spec's UUID and serial
	// number.
	Identity fencing.Identity
	// Set immediately changes the machine's real state: to On, Off and, if supported, PoweringOff
	// or Suspended.
	Set func(fencing.PowerState)
	// Get returns the machine's real state.
	Get func() fencing.PowerState
	// Play injects a fault. Healthy removes it.
	Play func(Capability)
	// Delay delays every response or packet of the endpoint.
	Delay func(time.Duration)
	// LogIns counts login attempts, including rejected ones.
	LogIns func() int
	// Sessions counts the sessions that are open on the endpoint.
	Sessions func() int
	// Commands counts power commands, including rejected ones.
	Commands func() int
}

// Capability names something that a harness may be unable to simulate.
type Capability string

// The faults that Endpoint.Play injects.
const (
	// Healthy ends every fault.
	Healthy Capability = "healthy"
	// Hangs accepts requests and never responds.
	Hangs Capability = "hangs"
	// HangsLater stops responding after the handshake, login or first response.
	HangsLater Capability = "hangs later"
	// Closed stops listening at the address.
	Closed Capability = "closed"
	// Garbage responds with noise.
	Garbage Capability = "garbage"
	// Truncated sends incomplete responses.
	Truncated Capability = "truncated"
	// NoState omits the power state from valid responses.
	NoState Capability = "no state"
	// NoIdentity omits the identity from valid responses.
	NoIdentity Capability = "no identity"
	// Busy responds that the endpoint is not ready.
	Busy Capability = "busy"
	// RefusesWhenOff rejects a command for the state that the machine already has.
	RefusesWhenOff Capability = "refuses when off"
)

// Other capabilities that a harness may lack.
const (
	// Slow means that Endpoint.Delay works.
	Slow Capability = "slow"
	// PoweringOff and Suspended mean that Endpoint.Set accepts these states.
	PoweringOff Capability = "powering off"
	Suspended   Capability = "suspended"
	// Accounts means that the endpoint checks passwords.
	Accounts Capability = "accounts"
	// Privileges means that the endpoint has read-only accounts.
	Privileges Capability = "privileges"
	// TellsPermission means that the driver can check its permission to power off.
	TellsPermission Capability = "tells permission"
	// CountsLogIns, CountsSessions and CountsCommands mean that these counters work.
	CountsLogIns   Capability = "counts log-ins"
	CountsSessions Capability = "counts sessions"
	CountsCommands Capability = "counts commands"
	// UUID means that machines report an SMBIOS UUID.
	UUID Capability = "uuid"
	// Identity means that the driver can identify machines.
	Identity Capability = "identity"
)

var capabilities = []Capability{
	Hangs, HangsLater, Closed, Garbage, Truncated, NoState, NoIdentity, Busy, RefusesWhenOff,
	Slow, PoweringOff, Suspended, Accounts, Privileges, TellsPermission, CountsLogIns, CountsSessions, CountsCommands,
	UUID, Identity,
}

// checked returns the harness with its defaults. It validates Lacks, where a typo would hide a
// test.
func (h Harness) checked(t *testing.T) Harness {
	t.Helper()
	for c, reason := range h.Lacks {
		if !slices.Contains(capabilities, c) {
			t.Fatalf("Harness.Lacks has the unknown capability %q", c)
		}
		if reason == "" {
			t.Fatalf("Harness.Lacks[%q] has no reason", c)
		}
		t.Logf("LACKS %s: %s", c, reason)
	}
	h.Timeout = cmp.Or(h.Timeout, 20*time.Second)
	h.Impatient = cmp.Or(h.Impatient, 400*time.Millisecond)
	h.Slack = cmp.Or(h.Slack, 10*time.Second)
	return h
}

// run runs a subtest unless the harness lacks one of the capabilities in needs.
func (h Harness) run(t *testing.T, name string, needs []Capability, test func(*testing.T)) {
	t.Helper()
	if !slices.ContainsFunc(needs, func(c Capability) bool { return h.Lacks[c] != "" }) {
		t.Run(name, test)
	}
}
