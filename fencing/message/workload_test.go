package message_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

var failedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func releasedLoss(kase fencing.Case) message.Loss {
	kase.Name, kase.Node = "node-1-abc", "node-1"
	return message.Loss{Case: kase, Outage: fencing.Outage{
		Kind: "StatefulSet", Namespace: "shop", Name: "db", Pods: fencing.NamesOf([]string{"db-0"}), DownSince: failedAt, ReleasedAt: failedAt.Add(time.Minute),
	}}
}

// TestOwnersReadOnlyTheEvidence checks that only a provider's proof is reported as "the machine is off".
func TestOwnersReadOnlyTheEvidence(t *testing.T) {
	off := fencing.Verdict{Kind: fencing.VerdictOff, Reason: fencing.ReasonProvedOff}
	taint := func(proof fencing.ProofKind) fencing.TaintRecord {
		return fencing.TaintRecord{Proof: proof, IntendedAt: failedAt, AppliedAt: failedAt}
	}
	for name, tt := range map[string]struct {
		kase fencing.Case
		want string
	}{
		"proved off":            {fencing.Case{Verdict: off, Taint: taint(fencing.ProofMachineOff)}, "the machine is off"},
		"proved off, no taint":  {fencing.Case{Verdict: off}, "the machine is off"},
		"no proof":              {fencing.Case{Verdict: fencing.Verdict{Kind: fencing.Running}}, "the old pods were removed"},
		"not proved yet":        {fencing.Case{Verdict: fencing.Verdict{Reason: fencing.ReasonOffNotProved}}, "the old pods were removed"},
		"an adopted taint":      {fencing.Case{Taint: fencing.TaintRecord{AppliedAt: failedAt}}, "the old pods were removed"},
		"contradicted":          {fencing.Case{Verdict: fencing.Verdict{Kind: fencing.Contradicted}, Taint: taint(fencing.ProofMachineOff)}, "the old pods were removed"},
		"on again":              {fencing.Case{Verdict: fencing.Verdict{Kind: fencing.Rebooting}, Taint: taint(fencing.ProofMachineOff)}, "the machine was proved off"},
		"confirmed":             {fencing.Case{Verdict: off, Taint: taint(fencing.ProofManual)}, "an operator confirmed"},
		"confirmed, no taint":   {fencing.Case{Verdict: fencing.Verdict{Kind: fencing.VerdictOff, Reason: fencing.ReasonConfirmedOff}}, "an operator confirmed"},
		"reset by its watchdog": {fencing.Case{Verdict: fencing.Verdict{Kind: fencing.VerdictOff, Reason: fencing.ReasonEnded}, Taint: taint(fencing.ProofBootEnded)}, "a watchdog has reset"},
	} {
		n, ok := message.OfWorkload([]message.Loss{releasedLoss(tt.kase)}, failedAt.Add(time.Minute))
		text := n.Entry.Message
		if !ok || !strings.Contains(text, tt.want) || strings.Contains(text, "machine is off") != (tt.want == "the machine is off") {
			t.Errorf("%s: owners read %q, want %q", name, text, tt.want)
		}
	}
}
