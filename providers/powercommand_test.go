package providers_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// TestSwitch: when a command is sent, and what its answer is worth.
func TestSwitch(t *testing.T) {
	ours := fencing.Identity{InstanceID: "i-1"}
	refused := providers.Problemf(fencing.Failed, "no")
	refused.Refused = true
	lost := providers.Problemf(fencing.Failed, "the connection broke")
	for name, x := range map[string]struct {
		first, after providers.Target // what is told before and after the command
		unproved     bool             // the policy accepts that
		answer       error
		sent         bool
		kind         fencing.FailureKind
		words        string
	}{
		"accepted":                        {first: providers.Target{Identity: ours}, sent: true},
		"done already":                    {first: providers.Target{Identity: ours, Done: true}},
		"done for a moment, perhaps":      {first: providers.Target{Identity: ours, Done: true, Repeat: true}, sent: true},
		"another machine":                 {first: providers.Target{Identity: fencing.Identity{InstanceID: "i-2"}}, unproved: true, kind: fencing.WrongMachine, words: "nothing was sent"},
		"another machine that is done":    {first: providers.Target{Identity: fencing.Identity{InstanceID: "i-2"}, Done: true}, kind: fencing.WrongMachine, words: "nothing was sent"},
		"unproved":                        {first: providers.Target{Proof: "ask for papers"}, kind: fencing.Ambiguous, words: "ask for papers"},
		"unproved, and accepted":          {unproved: true, sent: true},
		"of no use":                       {first: providers.Target{Identity: ours, Against: providers.Problemf(fencing.Busy, "it is locked")}, kind: fencing.Busy, words: "nothing was sent: it is locked"},
		"refused, and it is done":         {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours, Done: true}, answer: refused, sent: true},
		"refused":                         {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours}, answer: refused, sent: true, kind: fencing.Failed, words: "no"},
		"lost, and it is done":            {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours, Done: true}, answer: lost, sent: true},
		"lost":                            {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours}, answer: lost, sent: true, kind: fencing.Failed, words: "only later readings can confirm it"},
		"lost, and its successor is done": {first: providers.Target{Identity: ours}, after: providers.Target{Identity: fencing.Identity{InstanceID: "i-1", Serial: "2"}, Done: true}, answer: lost, sent: true, kind: fencing.Failed, words: "only later readings can confirm it"},
		"not allowed, and it is done":     {first: providers.Target{Identity: ours}, after: providers.Target{Identity: ours, Done: true}, answer: providers.Problemf(fencing.Forbidden, "you may not"), sent: true, kind: fencing.Forbidden, words: "you may not"},
		"out of time":                     {first: providers.Target{Identity: ours}, answer: context.DeadlineExceeded, sent: true, kind: fencing.TimedOut, words: "only later readings can confirm it"},
	} {
		t.Run(name, func(t *testing.T) {
			m := providers.Machine{Node: "n", Expected: fencing.Expectation{Identity: ours}, AllowUnproved: x.unproved}
			sent := 0
			err := providers.Switch(t.Context(), m, func(context.Context) (providers.Target, error) {
				told := x.first
				if sent > 0 {
					told = x.after
				}
				told.Send = func(context.Context) error { sent++; return x.answer }
				return told, nil
			})
			if (sent == 1) != x.sent || sent > 1 {
				t.Errorf("sent %d times", sent)
			}
			if providers.KindOf(err) != x.kind || err != nil && !strings.Contains(err.Error(), x.words) {
				t.Errorf("%v (%s); want %s with %q", err, providers.KindOf(err), x.kind, x.words)
			}
		})
	}
	if strings.Contains(refused.Text+lost.Text, "readings") {
		t.Error("the driver's own problem was changed")
	}
}

// TestFrontRead: Off is what was said without a doubt, as old as the call that told it.
func TestFrontRead(t *testing.T) {
	now := time.Unix(1000, 0)
	f := providers.Front{
		Provider: "p", Driver: "d", Now: func() time.Time { return now },
		Address: func(a string) error {
			if a != "good" {
				return context.Canceled
			}
			return nil
		},
	}
	said := providers.Said{Power: fencing.Off, Identity: fencing.Identity{UUID: "u"}, AskedAt: now.Add(-time.Minute), AnsweredAt: now}
	read := func(address string, s providers.Said, err error) fencing.Reading {
		return f.Read(t.Context(), providers.Machine{Address: address}, func(ctx context.Context) (providers.Said, error) {
			if _, ok := ctx.Deadline(); !ok {
				t.Error("there is no deadline")
			}
			return s, err
		})
	}
	if r := read("good", said, nil); !r.SaysOff() || !r.AskedAt.Equal(said.AskedAt) || r.Address != "good" || r.Identity != said.Identity {
		t.Errorf("%+v", r)
	}
	if r := read("user:hunter2@host", said, providers.Problemf(fencing.Busy, "later")); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Busy || r.Address != "(unusable address)" {
		t.Errorf("failed: %+v", r)
	}
	said.Doubt = providers.Problemf(fencing.Failed, "it may run elsewhere")
	if r := read("good", said, nil); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Failed || r.Identity != said.Identity {
		t.Errorf("Off with a doubt: %+v", r)
	}
	if r := read("good", providers.Said{}, nil); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Malformed {
		t.Errorf("nothing said: %+v", r)
	}
}
