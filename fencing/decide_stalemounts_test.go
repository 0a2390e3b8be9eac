package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/scenario"
)

// TestPageAboutStaleMounts checks the hold of a wrongly tainted node, whose reminders repeat its message and its remedy (S10).
func TestPageAboutStaleMounts(t *testing.T) {
	const wrongConfirmation = "driver ipmi\nbmc fails=Unreachable\nmachine hangs\nrun 1m\nask ConfirmOff\nrun 1m\nkubelet starts\nrun 1m\n"
	for name, c := range map[string]struct {
		then         string
		unresponsive bool
	}{
		"the node is running": {"run 1m", false},
		"the node hangs":      {"machine hangs\nrun 2m", true},
		"the case is deleted": {"case deleted\nrun 1m\nmachine hangs\nrun 2m", true},
	} {
		t.Run(name, func(t *testing.T) {
			w := scenario.New()
			if out, err := w.Exec(wrongConfirmation + c.then + "\n"); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			hold := w.Facts().Case.Hold
			if strings.Contains(hold.Message, "Ready") || strings.Contains(hold.Message, "unresponsive now") != c.unresponsive {
				t.Errorf("got the message %q, want it to say that the node is unresponsive: %t, and never that it is Ready", hold.Message, c.unresponsive)
			}
			if !strings.HasPrefix(hold.Remedy, "Restart the node's machine") || strings.Contains(hold.Remedy, "delete") {
				t.Errorf("got the remedy %q, want the restart first, and no deletion", hold.Remedy)
			}
		})
	}
}
