package message_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

func TestTitleSaysThatAnEmptyNodeIsDown(t *testing.T) {
	n := message.Samples()[0]
	n.Case.Hold = fencing.Hold{Reason: fencing.ReasonNothingToMove, Message: "no pod would move"}
	n.Entry = n.Case.Hold.Alert(n.Entry.At)
	if got := n.View("").Title; !strings.Contains(got, " is down") {
		t.Errorf("got the title %q, want it to report the outage", got)
	}
}
