package providers

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Adapter implements what drivers have in common towards their callers. It converts a response into a
// Reading, and a failure into an Error that names the machine.
type Adapter struct {
	// Provider and Driver are the names in the configuration.
	Provider, Driver string
	Now              func() time.Time
	// Address validates a machine's address. An invalid address is never shown, because it may
	// contain a password.
	Address func(string) error
}

// PowerReport is what an endpoint reported about one machine.
type PowerReport struct {
	Identity fencing.Identity
	Power    fencing.PowerState
	// Doubt is why the power state is Unknown.
	Doubt error
	Hints fencing.Hints
	Raw   string
	// AskedAt and AnsweredAt are the times of the call, which other readings may have shared.
	AskedAt, AnsweredAt time.Time
}

// Read converts the result of query into a reading. query gets a context with a deadline.
func (a Adapter) Read(ctx context.Context, m Machine, query func(context.Context) (PowerReport, error)) fencing.Reading {
	ctx, cancel := WithDefaultTimeout(ctx)
	defer cancel()
	r := fencing.Reading{Provider: a.Provider, Driver: a.Driver, Address: a.DisplayAddress(m), AskedAt: a.Now()}
	said, err := query(ctx)
	r.AnsweredAt = a.Now()
	if err == nil {
		if !said.AskedAt.IsZero() {
			r.AskedAt = said.AskedAt
			r.AnsweredAt = said.AnsweredAt
		}
		r.Identity, r.Hints, r.Raw = said.Identity, said.Hints, Sanitize(said.Raw)
		r.Power = said.Power
		err = said.Doubt
		if err == nil && r.Power == fencing.Unknown {
			err = Problemf(fencing.Malformed, "the power state is unknown")
		}
	}
	if err != nil {
		r.Power, r.Failure = fencing.Unknown, a.Fail(m, "read power state", err).Failure()
	}
	return r
}

// Command runs a power command with a deadline, and converts its failure into an *Error.
func (a Adapter) Command(ctx context.Context, m Machine, op string, run func(context.Context) error) error {
	ctx, cancel := WithDefaultTimeout(ctx)
	defer cancel()
	if err := run(ctx); err != nil {
		return a.Fail(m, op, err)
	}
	return nil
}

// Fail wraps err in an Error that names the operation and the machine.
func (a Adapter) Fail(m Machine, op string, err error) *Error {
	p := ProblemOf(err)
	if p.Kind == fencing.Unauthorized && m.Credentials.Doubt != "" {
		p.Text = "the login was rejected; " + m.Credentials.Doubt + " (" + p.Text + ")" // first, because long messages are truncated
	}
	return &Error{Kind: p.Kind, Op: op, Node: m.Node, Address: a.DisplayAddress(m), RetryAfter: p.RetryAfter, Throttled: p.Throttled, Err: p}
}

// DisplayAddress returns the machine's address in a form that is safe to display.
func (a Adapter) DisplayAddress(m Machine) string {
	if a.Address != nil && a.Address(m.Address) != nil {
		return "(unusable address)"
	}
	return Sanitize(m.Address)
}
