package ipmi_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

// OpenBMC accepts logins in one service, and executes commands in others. If those fail, the network is not at fault.
func TestFailingServiceBehindTheLogin(t *testing.T) {
	for name, c := range map[string]struct {
		faults ipmibmc.Faults
		kind   fencing.FailureKind
	}{
		"stopped":    {ipmibmc.Faults{Booting: true}, fencing.Failed},
		"hung":       {ipmibmc.Faults{Hang: true}, fencing.TimedOut},
		"backlogged": {ipmibmc.Faults{CommandTime: 4 * time.Second}, fencing.TimedOut},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newVirtualRig(t, "")
			r.bmc.SetFaults(c.faults)
			got := r.read(t, 10*time.Second)
			if got.Failure.Kind != c.kind || !strings.Contains(got.Failure.Message, "restart the BMC") {
				t.Errorf("%s: got %v (%s), want %v, with the advice to restart the BMC", name, got.Failure.Kind, got.Failure.Message, c.kind)
			}
			r.bmc.SetFaults(ipmibmc.Faults{})
			time.Sleep(time.Minute)
			wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
		})
	}
}

func TestMachineReadsOnUntilThePowerDrops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newVirtualRig(t, "")
		r.bmc.SetFaults(ipmibmc.Faults{PowerOffTime: 4 * time.Second})
		err := r.powerOff(t, callTimeout)
		if err != nil {
			t.Fatal(err)
		}
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
		time.Sleep(5 * time.Second)
		wantPower(t, r.read(t, callTimeout), fencing.Off, fencing.NoFailure)
	})
}
