package redfishbmc

import (
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// These are the median times in the event logs of ProLiants with iLO 5, 6 and 7 (HewlettPackard/ilo-redfish-emulator 578997c2,
// mockups/*/Managers/1/LogServices/IEL).
const (
	// ProLiantPowerOff and proLiantPowerOn are the times from a command until the power has changed.
	ProLiantPowerOff = 14 * time.Second
	proLiantPowerOn  = 30 * time.Second
	// proLiantReset is how long before the loss of power the iLO logs a reset.
	proLiantReset = 10 * time.Second
)

// ProLiant imitates the timing of an HPE iLO. The machine keeps its state until a power command has taken effect, and its own power
// cycles are not affected.
//
// The system reads Reset for the last 10 seconds of a ForceOff or a shutdown. That reading is inferred: HPE documents the value
// (HPEDevCom/redfishdocs 676416d) and the logs show a reset at that time, but no recording has PowerState during a power-off.
func ProLiant() []Quirk {
	return []Quirk{{Name: "SwitchesSlowly", area: AreaAction, reset: switchSlowly}, OnWhileShuttingDown, onSystem("ResetBeforeOff", reportReset)}
}

func switchSlowly(c *call, resetType string) bool {
	m, by := c.sys.machine(), "redfish:"+c.account.Name
	switch off := m.Power() == lab.Off; {
	case resetType == "On" && off:
		c.b.schedule(proLiantPowerOn, func() { _ = m.PowerOn(by) })
	case resetType == "ForceOff" && !off:
		c.sys.mu.Lock()
		if time.Now().After(c.sys.forcedOffAt) { // A repeated command does not delay the first.
			c.sys.forcedOffAt = time.Now().Add(ProLiantPowerOff)
			c.b.schedule(ProLiantPowerOff, func() { _ = m.ForceOff(by) })
		}
		c.sys.mu.Unlock()
	default:
		return false
	}
	c.sendNothing()
	return true
}

func reportReset(c *call, doc map[string]any) {
	imminent := func(off time.Time) bool { return time.Until(off) >= 0 && time.Until(off) <= proLiantReset }
	st := c.sys.machine().State()
	c.sys.mu.Lock()
	defer c.sys.mu.Unlock()
	forced := st.Power != lab.Off && imminent(c.sys.forcedOffAt)
	shutsDown := st.Power == lab.PoweringOff && imminent(st.ShutdownEnds)
	if forced || shutsDown {
		doc["PowerState"] = "Reset"
	}
}
