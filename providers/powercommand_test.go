package providers_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// TestSwitch checks when Switch sends a command, and how it interprets the response.
func TestSwitch(t *testing.T) {
	ours := fencing.Identity{InstanceID: "i-1"}
	refused := providers.Problemf(fencing.Failed, "no")
	refused.Refused = true
	lost := providers.Problemf(fencing.Failed, "the connection broke")
	for name, x := range map[string]struct {
		first, after providers.Target // the lookup results before and after the command
		unproved     bool             // whether the policy allows an unproved identity
		response     error
		sent         bool
		kind         fencing.FailureKind
		message      string
	}{
		"accepted":                                 {first: providers.Target{Identity: ours}, sent: true},
		"already in the target state":              {first: providers.Target{Identity: ours, Done: true}},
		"target state may be transient":            {first: providers.Target{Identity: ours, Done: true, Repeat: true}, sent: true},
		"another machine":                          {first: providers.Target{Identity: fencing.Identity{InstanceID: "i-2"}}, unproved: true, kind: fencing.WrongMachine, message: "nothing was sent"},
		"another machine in the target state":      {first: providers.Target{Identity: fencing.Identity{InstanceID: "i-2"}, Done: true}, kind: fencing.WrongMachine, message: "nothing was sent"},
		"unproved":                                 {first: providers.Target{Proof: "ask for papers"}, kind: fencing.Ambiguous, message: "ask for papers"},
		"unproved, but allowed":                    {unproved: true, sent: true},
		"blocked by the driver":                    {first: providers.Target{Identity: ours, Against: providers.Problemf(fencing.Busy, "it is locked")}, kind: fencing.Busy, message: "nothing was sent: it is locked"},
		"refused, but target state reached":        {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours, Done: true}, response: refused, sent: true},
		"refused":                                  {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours}, response: refused, sent: true, kind: fencing.Failed, message: "no"},
		"response lost, but target state reached":  {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours, Done: true}, response: lost, sent: true},
		"response lost":                            {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours}, response: lost, sent: true, kind: fencing.Failed, message: "only later readings can confirm it"},
		"response lost, and machine replaced":      {first: providers.Target{Identity: ours}, after: providers.Target{Identity: fencing.Identity{InstanceID: "i-1", Serial: "2"}, Done: true}, response: lost, sent: true, kind: fencing.Failed, message: "only later readings can confirm it"},
		"forbidden, although target state reached": {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours, Done: true}, response: providers.Problemf(fencing.Forbidden, "you may not"), sent: true, kind: fencing.Forbidden, message: "you may not"},
		"timeout": {first: providers.Target{Identity: ours}, response: context.DeadlineExceeded, sent: true, kind: fencing.TimedOut, message: "only later readings can confirm it"},
	} {
		t.Run(name, func(t *testing.T) {
			m := providers.Machine{Node: "n", Expected: fencing.Expectation{Identity: ours}, AllowUnproved: x.unproved}
			sent := 0
			err := providers.Switch(t.Context(), m, func(context.Context) (providers.Target, error) {
				target := x.first
				if sent > 0 {
					target = x.after
				}
				target.Send = func(context.Context) error { sent++; return x.response }
				return target, nil
			})
			if (sent == 1) != x.sent || sent > 1 {
				t.Errorf("sent %d times, want sent=%t and no repetition", sent, x.sent)
			}
			if providers.KindOf(err) != x.kind || err != nil && !strings.Contains(err.Error(), x.message) {
				t.Errorf("got %v (%s); want %s with %q", err, providers.KindOf(err), x.kind, x.message)
			}
		})
	}
	if strings.Contains(refused.Text+lost.Text, "readings") {
		t.Error("Switch modified the driver's Problem")
	}
}

// TestAdapterRead checks that only a conclusive result reads Off, and that the reading keeps the time of the
// driver's request.
func TestAdapterRead(t *testing.T) {
	now := time.Unix(1000, 0)
	f := providers.Adapter{
		Provider: "p", Driver: "d", Now: func() time.Time { return now },
		Address: func(a string) error {
			if a != "good" {
				return context.Canceled
			}
			return nil
		},
	}
	said := providers.PowerReport{Power: fencing.Off, Identity: fencing.Identity{UUID: "u"}, AskedAt: now.Add(-time.Minute), AnsweredAt: now}
	read := func(address string, s providers.PowerReport, err error) fencing.Reading {
		return f.Read(t.Context(), providers.Machine{Address: address}, func(ctx context.Context) (providers.PowerReport, error) {
			if _, ok := ctx.Deadline(); !ok {
				t.Error("the context has no deadline")
			}
			return s, err
		})
	}
	if r := read("good", said, nil); !r.SaysOff() || !r.AskedAt.Equal(said.AskedAt) || r.Address != "good" || r.Identity != said.Identity {
		t.Errorf("got %+v, want Off with the driver's time, address and identity", r)
	}
	if r := read("user:hunter2@host", said, providers.Problemf(fencing.Busy, "later")); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Busy || r.Address != "(unusable address)" {
		t.Errorf("failed: got %+v, want Unknown and Busy with the address hidden", r)
	}
	said.Doubt = providers.Problemf(fencing.Failed, "it may run elsewhere")
	if r := read("good", said, nil); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Failed || r.Identity != said.Identity {
		t.Errorf("inconclusive Off: got %+v, want Unknown and Failed with the identity", r)
	}
	if r := read("good", providers.PowerReport{}, nil); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Malformed {
		t.Errorf("empty result: got %+v, want Unknown and Malformed", r)
	}
}
