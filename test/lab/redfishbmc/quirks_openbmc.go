package redfishbmc

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// These quirks follow openbmc/x86-power-control d7ea283, src/power_control.cpp (getHostState, getChassisState, setPowerState and
// forcePowerOff), as openbmc/bmcweb presents it.

// ButtonOverride is how long a board's power button must be held to cut its power.
const ButtonOverride = 4 * time.Second

// OpenBMC returns the usual behaviour of OpenBMC on x86. ForceOff holds the power button: the system reads Off immediately, and the
// chassis once the power has dropped. LastResetTime is the time of the last state change or BMC restart.
func OpenBMC() []Quirk {
	return []Quirk{holdsButton("HoldsButton", true), OnWhileShuttingDown, BootProgressUnspecified, onSystem("StateMachine", reportStateMachine)}
}

var (
	// ButtonIgnored makes OpenBMC's ForceOff fail, so that a running system reads Off until the BMC restarts. It must precede
	// the quirks of OpenBMC.
	ButtonIgnored = holdsButton("ButtonIgnored", false)
	// ChassisUnlinked omits the system's link to its chassis, as bmcweb does while the inventory service is down.
	ChassisUnlinked = onSystem("ChassisUnlinked", func(_ *call, doc map[string]any) {
		doc["Links"] = map[string]any{"ManagedBy": []any{ref(managersPath + "/1")}}
	})
	// ChassisSharesFalseOff makes the chassis read Off too while a restarted BMC has not checked its host.
	ChassisSharesFalseOff = Quirk{Name: "ChassisSharesFalseOff", area: AreaChassis, edit: func(c *call, v any) any {
		c.b.mu.Lock()
		defer c.b.mu.Unlock()
		if time.Now().Before(c.b.offUntil) {
			return ChassisPower("Off").edit(c, v)
		}
		return v
	}}
)

func holdsButton(name string, cutsPower bool) Quirk {
	return Quirk{Name: name, area: AreaAction, reset: func(c *call, resetType string) bool {
		sys, by := c.sys, "redfish:"+c.account.Name
		switch {
		case !c.buttonHeldSince().IsZero(): // In this state, every command is accepted and ignored.
		case resetType != "ForceOff" || sys.machine().Power() == lab.Off:
			return false
		default:
			sys.mu.Lock()
			sys.buttonPressedAt = time.Now()
			sys.mu.Unlock()
			if cutsPower {
				c.b.schedule(ButtonOverride, func() { _ = sys.machine().ForceOff(by) })
			}
		}
		c.sendNothing()
		return true
	}}
}

// buttonHeldSince returns when a ForceOff began for which the BMC still awaits the loss of power, or zero.
func (c *call) buttonHeldSince() time.Time {
	c.sys.mu.Lock()
	pressed := c.sys.buttonPressedAt
	c.sys.mu.Unlock()
	if st := c.sys.machine().State(); st.Power == lab.Off || pressed.Before(st.PoweredAt) || pressed.Before(c.b.restartedAt()) {
		return time.Time{}
	}
	return pressed
}

func reportStateMachine(c *call, doc map[string]any) {
	st, held := c.sys.machine().State(), c.buttonHeldSince()
	if !held.IsZero() {
		doc["PowerState"] = "Off"
	}
	request, _ := c.sys.machine().History().Last(lab.ShutdownRequested) // It changes the state even if the host ignores it.
	changes := []time.Time{st.LastReset, st.OffSince, held, request.At, c.b.restartedAt()}
	doc["LastResetTime"] = c.b.timestamp(slices.MaxFunc(changes, time.Time.Compare))
}
