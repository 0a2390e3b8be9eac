package message_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

func TestOwnersReadOfOperatorsOnlyIfTheyArePaged(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 14, 15, 0, time.UTC)
	for reason, want := range map[fencing.Reason]bool{fencing.ReasonPoweredOn: true, fencing.ReasonCrashDump: false, fencing.ReasonAwaitingHA: false} {
		loss := message.Loss{Case: new(message.SampleCase(at)), WorkloadOutage: fencing.WorkloadOutage{Kind: "StatefulSet", Namespace: "shop", Name: "db", DownSince: at}}
		loss.Case.Hold.Reason = reason
		n, ok := message.OfWorkload([]message.Loss{loss}, at)
		if !ok || strings.Contains(n.Entry.Message, "needs action") != want {
			t.Errorf("%s: got %q, want a notice that asks for operators: %t", reason, n.Entry.Message, want)
		}
	}
}
