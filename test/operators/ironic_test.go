//go:build integration

package operators

import (
	"errors"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab"
)

// ironic simulates Ironic's record of one machine, which is all that the baremetal-operator sees.
type ironic struct {
	machine    *lab.Machine
	recordedOn bool
	// waiting is set while Ironic has yet to see the result of its commands (node_wait_for_power_state in conductor/utils.py).
	waiting bool
	// bmcRejects is set if the BMC rejects power commands.
	bmcRejects bool
	// bmcReportsShutdown is set if the BMC reports Redfish's PoweringOff, instead of On, during a shutdown.
	bmcReportsShutdown bool
}

// seesOn queries the BMC. PoweringOff counts as off (GET_POWER_STATE_MAP in drivers/modules/redfish/power.py).
func (i *ironic) seesOn() bool {
	if i.machine.Power() == lab.PoweringOff {
		return !i.bmcReportsShutdown
	}
	return i.machine.Power() != lab.Off
}

// setPower sends no command if the BMC already reports the state (_can_skip_state_change in conductor/utils.py).
func (i *ironic) setPower(on, hard bool) error {
	switch {
	case i.seesOn() == on:
	case i.bmcRejects:
		return errors.New("the BMC returned code 500")
	case on:
		_ = i.machine.PowerOn("ironic")
	case hard:
		_ = i.machine.ForceOff("ironic")
	default:
		_ = i.machine.GracefulShutdown("ironic")
	}
	if i.seesOn() == on && !i.waiting {
		i.recordedOn = on
	}
	return nil
}

// syncPower is the check that Ironic runs every minute. It changes the machine to match the record, not the record to match
// the machine (do_sync_power_state in conductor/manager.py).
func (i *ironic) syncPower() { _ = i.setPower(i.recordedOn, true) }

// expectHost checks a host's real state and its reading, and returns the reading's failure message.
func expectHost(t *testing.T, end *providertest.Endpoint, is, reads fencing.PowerState) string {
	t.Helper()
	r := end.Driver.Read(t.Context(), busyMachine(end))
	if end.Get() != is || r.Power != reads {
		t.Fatalf("the machine is %s and reads %s (%s), want %s and %s", end.Get(), r.Power, r.Failure.Message, is, reads)
	}
	return r.Failure.Message
}

func (b *bareMetalOperator) powerOff(t *testing.T, end *providertest.Endpoint) {
	t.Helper()
	b.after(func() {
		if err := end.Driver.PowerOff(t.Context(), busyMachine(end)); err != nil {
			t.Fatal(err)
		}
	})
}

// TestIronicHidesAPowerLoss checks that a host that is off reads Off, and stays off, only after a power-off.
func TestIronicHidesAPowerLoss(t *testing.T) {
	b, end := newHost(t, busySpec)
	cutPower := func() { labfixture.SetPower(b.machine, fencing.Off) }
	b.after(cutPower)
	expectHost(t, end, fencing.Off, fencing.On)
	b.after(b.ironic.syncPower)
	expectHost(t, end, fencing.On, fencing.On)
	b.after(cutPower)
	b.powerOff(t, end)
	b.after(b.ironic.syncPower)
	expectHost(t, end, fencing.Off, fencing.Off)
}

// TestMetal3PowerOffDuringAPowerOn checks that a host that has started, unknown to the operator, does not read Off.
func TestMetal3PowerOffDuringAPowerOn(t *testing.T) {
	b, end := newHost(t, busySpec)
	b.powerOff(t, end)
	b.after(func() {
		b.ironic.waiting = true
		b.host.patch(object{"metadata": object{"annotations": object{keepOff: nil}}})
	})
	b.after(func() {
		if err := end.Driver.PowerOff(t.Context(), busyMachine(end)); providertest.KindOf(err) != fencing.Busy {
			t.Errorf("got error %v, want Busy", err)
		}
	})
	expectHost(t, end, fencing.On, fencing.PoweringOn)
	b.after(func() { b.ironic.waiting = false })
	b.powerOff(t, end)
	expectHost(t, end, fencing.Off, fencing.Off)
}

func TestMetal3ReportsAPendingPowerOff(t *testing.T) {
	b, end := newHost(t, busySpec)
	b.after(func() { b.ironic.bmcRejects = true })
	b.powerOff(t, end)
	if message := expectHost(t, end, fencing.On, fencing.Unknown); !strings.Contains(message, "even if the node recovers") {
		t.Errorf("got %q, want a warning that the power-off is still pending", message)
	}
	b.after(func() { b.ironic.bmcRejects = false })
	expectHost(t, end, fencing.Off, fencing.Off)
}

// TestIronicHidesAShutdown reproduces the false Off that docs/providers/metal3.md warns about. No field of the host reveals it.
func TestIronicHidesAShutdown(t *testing.T) {
	b, end := newHost(t, busySpec)
	b.after(func() {
		b.ironic.bmcReportsShutdown = true
		labfixture.SetPower(b.machine, fencing.PoweringOff)
	})
	b.powerOff(t, end)
	expectHost(t, end, fencing.PoweringOff, fencing.Off)
}
