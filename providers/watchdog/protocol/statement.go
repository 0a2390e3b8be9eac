// Package protocol is what the agent on a node and the prover in the controller agree on: when a watchdog may be fed
// (Permit), and when it must have fired (Proof). docs/decisions/0022-watchdog.md says why both cannot hold at once.
//
// It does no I/O and reads no clock.
package protocol

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const (
	// Namespace has a Lease for each agent, with the name of its node.
	Namespace = "nodefence-watchdog"
	// StatementKey is the annotation of that Lease with the agent's Statement, and OrderKey that with a person's Order.
	StatementKey = "nodefence.io/watchdog"
	OrderKey     = "nodefence.io/watchdog-test"
	// Version changes when the rules do. A statement of another one proves nothing.
	Version = 1
	// Longest bounds each span that a statement may name.
	Longest = time.Hour
)

// Statement is what an agent writes into its Lease with each renewal.
type Statement struct {
	Version int `json:"version"`
	// Sequence is one more than that of the statement which this one replaces.
	Sequence   uint64 `json:"sequence"`
	BootID     string `json:"bootID"`
	SystemUUID string `json:"systemUUID"`
	// Self is how others ask this agent, and Domain the failure domain of its node.
	Self   Peer   `json:"self"`
	Domain string `json:"domain,omitempty"`
	Ledger

	// Armed is a promise: the watchdog runs, and is fed by a Permit alone, until another statement is stored.
	Armed bool `json:"armed"`
	// Why says why it is not armed, and what to do.
	Why string `json:"why,omitempty"`
	// Unsuited: no test would change that.
	Unsuited bool `json:"unsuited,omitempty"`
	// Caution is what Choose says of the peers.
	Caution string `json:"caution,omitempty"`
	// Limit is for how long a Permit lasts, and Peers are who can give one in the API server's place.
	Limit Seconds `json:"limitSeconds"`
	Peers []Peer  `json:"peers,omitempty"`

	Device  string  `json:"device"`
	Timeout Seconds `json:"timeoutSeconds"`
	// Virtual says what shows that the machine is a virtual one; empty for a physical one.
	Virtual string `json:"virtual,omitempty"`
	// Settings is a digest of all that a test holds for: machine, kernel, firmware, device and timeout.
	Settings string `json:"settings"`
	Test     Test   `json:"test,omitzero"`
}

// Seconds is a span as people can read it in a Lease.
type Seconds float64

// Duration returns the span.
func (s Seconds) Duration() time.Duration { return time.Duration(float64(s) * float64(time.Second)) }

func (s Seconds) plausible() bool { return s > 0 && float64(s) <= Longest.Seconds() }

// Order asks an agent to let its watchdog fire. It counts in one boot, and until a time by the machine's clock.
type Order struct {
	ID     string    `json:"id"`
	BootID string    `json:"bootID"`
	Until  time.Time `json:"until"`
}

// Test is how the last Order went. The device is closed as by an agent that is killed, and the agent notes on the disk
// for how long it lives on.
type Test struct {
	// ID is that of the Order.
	ID       string    `json:"id"`
	At       time.Time `json:"at"`
	Settings string    `json:"settings"`
	// Identity is what the device calls itself.
	Identity string `json:"identity,omitempty"`
	// ResetWithin is the time from the last feed to the reset, rounded up; zero unless the test has passed.
	ResetWithin Seconds `json:"resetWithinSeconds,omitempty"`
	// Failure says why it has not; empty while it runs.
	Failure string `json:"failure,omitempty"`
}

// Over reports whether the test has passed or failed.
func (t Test) Over() bool { return t.ResetWithin > 0 || t.Failure != "" }

// Parse reads a statement. One of another Version is an error.
func Parse(text string) (Statement, error) {
	var s Statement
	if json.Unmarshal([]byte(text), &s) != nil {
		return Statement{}, errors.New("the annotation " + StatementKey + " is missing, or was not written by an agent")
	}
	if s.Version != Version {
		return Statement{}, fmt.Errorf("the agent uses protocol version %d, but this program uses version %d; run the same release of both", s.Version, Version)
	}
	return s, nil
}

// Unreliable says why a device of that identity proves nothing although it would pass a test, or nothing. The names are
// those of Linux's softdog.c and ipmi_watchdog.c.
func Unreliable(identity string) string {
	switch identity {
	case "Software Watchdog":
		return "the device is the kernel's softdog, which hangs when the kernel hangs; load the driver of a hardware watchdog"
	case "IPMI":
		return "the device is the BMC's timer, which is lost when the BMC restarts or hangs; use the chipset's watchdog, such as --device=/dev/watchdog0"
	}
	return ""
}

// What is said of machines that no test can help.
const (
	NoAgent   = "no agent has run on the node; install it with: nodefence watchdog manifests --image IMAGE | kubectl apply -f -"
	IsVirtual = "the machine is virtual, and its watchdog stops while it is paused; use its hypervisor's driver"
)

// Unfit says why the watchdog would prove nothing even if it were armed, or nothing. virtual lets a virtual machine pass.
func (s *Statement) Unfit(virtual bool) string {
	again := "; to test it, which resets the machine, run: nodefence watchdog test " + s.Self.Node
	switch t := s.Test; {
	case s.Virtual != "" && !virtual:
		return IsVirtual + " (" + s.Virtual + ")"
	case t.ID == "":
		return "the watchdog was never tested on this machine" + again
	case t.Settings != s.Settings:
		return "the kernel, firmware or settings have changed since the watchdog was tested" + again
	case Unreliable(t.Identity) != "":
		return Unreliable(t.Identity)
	case t.Failure != "":
		return "the watchdog failed its test: " + t.Failure
	case !t.Over():
		return "the watchdog is being tested"
	case s.BootID == "" || s.Settings == "" || !s.Limit.plausible() || !s.Timeout.plausible() || !t.ResetWithin.plausible():
		return "the agent reports no boot ID or settings, or implausible times" + again
	case len(s.Peers) < LeastPeers:
		return fmt.Sprintf("fewer than %d other agents are responding, so an API server outage would reset the machine; run the agent on all nodes, and open its UDP port between them", LeastPeers)
	case len(s.Peers) > MostPeers || !distinct(append([]Peer{s.Self}, s.Peers...)):
		return "the agent lists too many peers, or lists one twice"
	}
	return ""
}

// Uncovered says why nothing can be proved from the statement, or nothing.
func (s *Statement) Uncovered(virtual bool) string {
	if !s.Armed {
		return cmp.Or(s.Why, "the agent has disarmed the watchdog")
	}
	return s.Unfit(virtual)
}

const (
	// Timeouts is how often a watchdog may run down after a Permit has ended. An agent may stall between its look at the
	// clock and the feed; the kernel feeds once more when the agent is killed; and then it runs down for good.
	Timeouts = 3
	// drift is a hundredth, by which clocks may differ: twenty times what NTP may slew. margin is for the reset itself.
	drift  = 100
	margin = 2 * time.Second
)

// Bound is for how long the boot can outlive the beginning of its last Permit, in whole seconds of anybody's clock. It
// means something only where Unfit says nothing.
func (s *Statement) Bound() time.Duration {
	worst := s.Limit.Duration() + Timeouts*max(s.Timeout, s.Test.ResetWithin).Duration()
	return (worst + worst/drift + margin + time.Second - 1).Truncate(time.Second)
}
