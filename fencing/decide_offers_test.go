package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

func TestEachRemedyMarksItsCommand(t *testing.T) {
	for _, r := range fencing.Reasons() {
		remedy, command := r.Remedy("n1"), r.Command("n1")
		unmarked := strings.TrimSuffix(remedy, command)
		if !strings.HasSuffix(remedy, command) || strings.Contains(unmarked, ": nodefence ") || strings.Contains(unmarked, "--reason WHY") {
			t.Errorf("%s: got the command %q for %q, want the one with which it ends", r, command, remedy)
		}
	}
}

func TestForecastOffersAConfirmationOnlyIfTheHoldDoes(t *testing.T) {
	for name, tt := range map[string]struct {
		hold fencing.Hold
		want bool
	}{
		"unreachable":                  {fencing.Hold{Reason: fencing.ReasonUnreachable, Confirmable: true}, true},
		"unreachable, in mode Observe": {fencing.Hold{Reason: fencing.ReasonUnreachable, Remedy: "Check the BMC."}, false},
		"on":                           {fencing.Hold{Reason: fencing.ReasonPoweredOn}, false},
		"paused":                       {fencing.Hold{Reason: fencing.ReasonPaused}, false},
	} {
		c := fencing.Case{Node: "n1", State: fencing.Suspected, Hold: tt.hold}
		for _, r := range []fencing.Reason{fencing.ReasonDetachAhead, fencing.ReasonEvictionAhead} {
			if strings.Contains(c.Remedy(r), "confirm-off") != tt.want || (c.Command(r) != "") != tt.want {
				t.Errorf("%s, %s: got %q with the command %q, want confirm-off: %t", name, r, c.Remedy(r), c.Command(r), tt.want)
			}
		}
	}
}
