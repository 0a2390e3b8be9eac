package providers

import (
	"context"

	"github.com/nodefence/nodefence/fencing"
)

// Target is a machine that a power command is meant for, as the endpoint has just told of it.
type Target struct {
	// Name is how messages call it.
	Name     string
	Identity fencing.Identity
	// Proof says what would prove the identity where nothing does.
	Proof string
	// Against is why the command would fail, or do what nobody wants.
	Against error
	// Done: the machine is where the command leads.
	Done bool
	// Repeat: what is done may be a moment of a restart, and so the command is sent all the same.
	Repeat bool
	// Send gives the command to this machine, and no other, once.
	Send func(context.Context) error
}

// Switch is how every power command goes: look which machine it is and how it is, send the
// command once, and let the state decide when it was refused or its answer was lost. look
// asks by the same credentials and session by which the command is sent (S5), and shares no
// call with others.
func Switch(ctx context.Context, m Machine, look func(context.Context) (Target, error)) error {
	t, err := look(ctx)
	if err != nil {
		return err
	}
	if p := t.precheck(m); p != nil {
		p.Text = "nothing was sent: " + p.Text
		return p
	}
	if t.Done && !t.Repeat {
		return nil
	}
	err = t.Send(ctx)
	if err == nil {
		return nil
	}
	p := ProblemOf(err)
	switch p.Kind {
	case fencing.Unauthorized, fencing.Forbidden, fencing.Misconfigured, fencing.WrongMachine:
		return p // it was not carried out, whatever the state is
	}
	// A machine is refused what it already is, and a new one may have its name by now.
	if now, err := look(ctx); err == nil && now.Done && now.Identity == t.Identity {
		return nil
	}
	if !p.Refused {
		p.Text += "; the command may still have been executed: only later readings can confirm it"
	}
	return p
}

// forbids finds what stands against the command before it is sent (S3, S5).
func (t Target) precheck(m Machine) *Problem {
	match, why := m.Expected.Match(t.Identity)
	switch {
	case match == fencing.IdentityMismatch:
		return Problemf(fencing.WrongMachine, "%s is not the Node's machine: %s; correct the machine's address or its expected identity", t.Name, why)
	case t.Against != nil:
		return ProblemOf(t.Against)
	case match != fencing.IdentityProved && !m.AllowUnproved:
		p := Problemf(fencing.Ambiguous, "the identity of %s is unproved: %s", t.Name, why)
		if t.Proof != "" {
			p.Text += "; " + t.Proof
		}
		return p
	}
	return nil
}

// ByProviderID is the Proof of machines that the cloud names in the Nodes' spec.providerID.
const ByProviderID = "set the Node's spec.providerID, or the machine's instanceID"
