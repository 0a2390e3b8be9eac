package message_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// Channels receive steps by default, so the outcome of a request is sent although it pages nobody.
func TestOutcomeOfARequestIsAStep(t *testing.T) {
	t.Parallel()
	for _, reason := range []fencing.Reason{fencing.ReasonRequestGranted, fencing.ReasonRequestRefused} {
		kase := fencing.Case{Timeline: []fencing.Entry{{Severity: fencing.Info, Reason: reason}}}
		if notices := message.PossiblySent(kase); len(notices) != 1 || notices[0].Kind != message.Step {
			t.Errorf("%s: got %+v, want one step", reason, notices)
		}
	}
}
