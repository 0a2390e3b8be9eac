// Package providers defines the interface for out-of-band access to machines, and the code that
// drivers share: credentials, TLS, HTTP, batching and rate limits.
//
// It contains nothing vendor-specific. Each driver has its own package below this one, and imports
// no other driver. A driver converts a response to a fencing.Reading and makes no decisions;
// package fencing does.
//
// This package is meant for authors of drivers. Start with the example of [Driver].
package providers

import (
	"context"
	"encoding/json"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/hosts"
)

// Driver reads the power state and identity of machines, and powers them off and on.
//
// A driver is safe for concurrent use. Every call returns by the context's deadline and closes what
// it opened. Credentials appear in no error, log line or reading (S13).
//
// A driver's state is lost with each change of leader or of the configuration, and that may only delay a proof. A fact that forbids
// a taint belongs in the reading, so that the controller stores it. There is one exception: of a Redfish system's several chassis, only
// the driver knows which one has contradicted an Off, so another can end that conflict for the next leader.
//
// A driver that keeps something open between calls also implements io.Closer, and closes idle
// resources by itself.
type Driver interface {
	// Read queries the machine's power state, identity and hints in one exchange. A failure is a
	// Reading with Power Unknown and a Failure. AskedAt is taken before the first byte is sent, and
	// AnsweredAt after the last byte is received.
	//
	// A driver may retry within the context's deadline. AskedAt is then the time of the request
	// that succeeded.
	Read(ctx context.Context, m Machine) fencing.Reading

	// PowerOff forces the machine off immediately, without a graceful shutdown. It first proves the
	// identity, on the same connection and session as the command (S5). If it cannot, it sends
	// nothing and returns an *Error, for example of kind WrongMachine or Ambiguous.
	//
	// A nil error means that the command was accepted. Only later readings can prove that the
	// machine is off (S1). PowerOff is idempotent: it is no error if the machine is already off. It
	// never restarts, cycles or deletes a machine.
	//
	// It refuses a suspended machine whose saved memory could survive the command (S12). If a lock or
	// another operation blocks the command for the time being, the error is of kind Busy.
	PowerOff(ctx context.Context, m Machine) error

	// PowerOn starts a machine that is off. It proves the identity and reports errors as PowerOff
	// does. It is idempotent, and never restarts a running machine.
	PowerOn(ctx context.Context, m Machine) error
}

// Machine describes how to reach and identify the machine of one Node.
type Machine struct {
	// Node is the Node's name, for messages.
	Node string
	// Address is the endpoint: a host, host:port or URL, as documented on the driver's page. An
	// IPv6 literal needs brackets if a port follows.
	Address string
	// System selects one of several machines behind an endpoint, such as the path of a Redfish
	// ComputerSystem. If it is empty, the driver selects by identity.
	System string
	// Fingerprint, when set, pins the endpoint's certificate: the SHA-256 of its
	// DER form, 64 hexadecimal digits, colons allowed. It overrides the
	// provider's TLS settings for this machine.
	Fingerprint string
	// NextFingerprint pins a second certificate, for a renewal. It requires Fingerprint.
	NextFingerprint string
	// Expected is the identity that the machine must have.
	Expected fencing.Expectation
	// Strangers and RanOn are those of fencing.Access from when the Node was last healthy.
	Strangers, RanOn []string
	// LearnedAt is when Expected.Learned last changed. It is zero if no later start of the machine may change its UUID.
	LearnedAt time.Time
	// AllowUnproved is set if the group's policy accepts an unproved identity (S3). A mismatch is
	// never accepted.
	AllowUnproved bool
	Credentials   Credentials
}

// Settings are one provider entry of the configuration.
type Settings struct {
	// Name is the provider's name in the configuration.
	Name string
	// TLS configures how endpoints are verified.
	TLS TLS
	// Options is the entry's `options` as JSON, or nil. The driver must reject an unknown field
	// with an error that names it.
	Options json.RawMessage
	// Now is the clock for AskedAt and AnsweredAt. It is never nil.
	Now func() time.Time
	// Dial, if set, replaces hosts.Dial, for example with an in-memory network. The fence agent and
	// webhook drivers and Hetzner Robot ignore it.
	Dial hosts.DialFunc
}

// Factory returns a driver, or an error that names the invalid setting.
type Factory func(Settings) (Driver, error)

// Registry maps the driver names of the configuration to their factories. Package providers/all
// builds it.
type Registry map[string]Factory
