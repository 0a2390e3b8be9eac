package tinkerbell

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// TestForced checks that a forced power-off is remembered only while the machine is read regularly.
func TestForced(t *testing.T) {
	var f forcedOffs
	bmc, now := kubeapi.Name{Object: "a"}, time.Unix(1000, 0)
	f.note(bmc, now)
	for range 10 {
		now = now.Add(time.Minute)
		if !f.stayedOff(bmc, now) {
			t.Fatal("a machine that is read every minute was forgotten")
		}
	}
	now = now.Add(maxUnobserved + time.Second)
	if f.stayedOff(bmc, now) {
		t.Error("stayedOff is true after a gap in which the machine could have started")
	}
	if f.stayedOff(bmc, now) {
		t.Error("stayedOff is true again after the record expired")
	}
	f.note(bmc, now)
	f.forget(bmc)
	if f.stayedOff(bmc, now) {
		t.Error("stayedOff is true after forget")
	}
}
