package providers

import (
	"context"

	"github.com/nodefence/nodefence/fencing"
)

// Target is the machine of a power command, as the endpoint has just described it.
type Target struct {
	// Name is the machine's name in messages.
	Name     string
	Identity fencing.Identity
	// Proof is the remedy for an unproved identity.
	Proof string
	// Against is why the command would fail or do harm, or nil.
	Against error
	// Done is set if the machine is already in the requested state.
	Done bool
	// Repeat sends the command even if Done is set, because the state may be a moment in a restart.
	Repeat bool
	// Send sends the command once, to exactly this machine.
	Send func(context.Context) error
}

// Switch runs a power command: it looks up the machine's identity and state, then sends the command
// once. If the command is rejected or its response is lost, a second lookup decides the result.
// look must use the command's credentials and session (S5), and must not share a call with other
// lookups.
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
	if p.Throttled && p.Refused {
		return p // not executed, and a stale Done must not count as our own power-off
	}
	switch p.Kind {
	case fencing.Unauthorized, fencing.Forbidden, fencing.Misconfigured, fencing.WrongMachine:
		return p // not executed, whatever the state is
	}
	// Some endpoints reject a command for the current state. Compare the identity, because a new
	// machine may have taken the name.
	if now, err := look(ctx); err == nil && now.Done && now.Identity == t.Identity {
		return nil
	}
	if !p.Refused {
		p.Text += "; the command may still have been executed: only later readings can confirm it"
	}
	return p
}

// precheck returns why the command must not be sent (S3, S5), or nil.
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

// ByProviderID is the Target.Proof for machines that a Node's spec.providerID names.
const ByProviderID = "set the Node's spec.providerID, or the machine's instanceID"
