package message_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

func TestDeletedNodeNeedsAPowerOffUnlessItIsProvedOff(t *testing.T) {
	for kind, advises := range map[fencing.VerdictKind]bool{fencing.VerdictOff: false, fencing.Running: true, fencing.Unverifiable: true} {
		n := message.Notice{
			Kind: message.Closed, Over: true, Node: "node-1", Entry: fencing.Entry{Severity: fencing.Info, Reason: fencing.ReasonClosedNodeDeleted},
			Case: fencing.Case{Node: "node-1", State: fencing.Closed, Verdict: fencing.Verdict{Kind: kind}},
		}
		if got := n.View("").Remedy; strings.Contains(got, "power it off now") != advises {
			t.Errorf("%s: got %q, want the advice to power the machine off: %t", kind, got, advises)
		}
	}
}
