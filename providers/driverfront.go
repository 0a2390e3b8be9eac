package providers

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Front is the side of a driver that callers see: it turns what an endpoint has said into a
// Reading, and what went wrong into an Error that says where.
type Front struct {
	// Provider is the provider's name in the configuration, and Driver the driver's.
	Provider, Driver string
	Now              func() time.Time
	// Address tells what is wrong with a machine's address. One that cannot be used is never
	// shown: it may hold a password.
	Address func(string) error
}

// Said is what an endpoint has said of one machine.
type Said struct {
	Identity fencing.Identity
	Power    fencing.PowerState
	// Doubt is why the power state is Unknown.
	Doubt error
	Hints fencing.Hints
	Raw   string
	// AskedAt and AnsweredAt are those of the call that told it, which may have been made for
	// others, too.
	AskedAt, AnsweredAt time.Time
}

// Read makes a reading of what ask finds out. The context that ask gets has a deadline.
func (f Front) Read(ctx context.Context, m Machine, query func(context.Context) (Said, error)) fencing.Reading {
	ctx, cancel := Bounded(ctx)
	defer cancel()
	r := fencing.Reading{Provider: f.Provider, Driver: f.Driver, Address: f.Shown(m), AskedAt: f.Now()}
	said, err := query(ctx)
	r.AnsweredAt = f.Now()
	if err == nil {
		if !said.AskedAt.IsZero() {
			r.AskedAt = said.AskedAt
			r.AnsweredAt = said.AnsweredAt
		}
		r.Identity, r.Hints, r.Raw = said.Identity, said.Hints, CleanRaw(said.Raw)
		r.Power = said.Power
		err = said.Doubt
		if err == nil && r.Power == fencing.Unknown {
			err = Problemf(fencing.Malformed, "the power state is unknown")
		}
	}
	if err != nil {
		r.Power, r.Failure = fencing.Unknown, f.Fail(m, "read power state", err).Failure()
	}
	return r
}

// Command runs what changes a machine's power, with a deadline, and says where it failed.
func (f Front) Command(ctx context.Context, m Machine, op string, run func(context.Context) error) error {
	ctx, cancel := Bounded(ctx)
	defer cancel()
	if err := run(ctx); err != nil {
		return f.Fail(m, op, err)
	}
	return nil
}

// Fail says where an error was.
func (f Front) Fail(m Machine, op string, err error) *Error {
	p := ProblemOf(err)
	if p.Kind == fencing.Unauthorized && m.Credentials.Doubt != "" {
		p.Text = "the login was rejected; " + m.Credentials.Doubt + " (" + p.Text + ")" // first, as long messages lose their end
	}
	return &Error{Kind: p.Kind, Op: op, Node: m.Node, Address: f.Shown(m), RetryAfter: p.RetryAfter, Throttled: p.Throttled, Err: p}
}

// Shown is a machine's address as it may be shown.
func (f Front) Shown(m Machine) string {
	if f.Address != nil && f.Address(m.Address) != nil {
		return "(unusable address)"
	}
	return CleanRaw(m.Address)
}
