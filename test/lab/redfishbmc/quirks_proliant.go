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
	return []Quirk{switchesSlowly(ProLiantPowerOff, proLiantPowerOn), OnWhileShuttingDown, onSystem("ResetBeforeOff", reportReset)}
}

func reportReset(c *call, doc map[string]any) {
	imminent := func(off time.Time) bool { return time.Until(off) >= 0 && time.Until(off) <= proLiantReset }
	st := c.sys.machine().State()
	forced := st.Power != lab.Off && imminent(c.sys.losesPowerAt())
	shutsDown := st.Power == lab.PoweringOff && imminent(st.ShutdownEnds)
	if forced || shutsDown {
		doc["PowerState"] = "Reset"
	}
}
