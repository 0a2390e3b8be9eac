package crosscheck

import (
	"slices"

	"github.com/nodefence/nodefence/providers/internal/redfishdoc"
)

// alwaysOnVendors have chassis that report On while their system is off: Cisco's UCS C-series, and
// the emulator of OpenStack's sushy-tools.
var alwaysOnVendors = []string{"Cisco Systems", "Cisco Systems Inc", "Cisco Systems Inc.", "Sushy Emulator"}

// OpenBMC did the same until 2019 (openbmc/bmcweb#27). It reports the hardware vendor's name, so it
// is recognized by its Manager's path and the Chassis schema that it used until the end of that year.
const openBMCManager, earlyChassisType = "/redfish/v1/Managers/bmc", "#Chassis.v1_4_0.Chassis"

// AlwaysOnVendor returns the name of the vendor if its chassis are known to always report On, or else "".
func AlwaysOnVendor(s redfishdoc.System, chassis ...redfishdoc.Chassis) string {
	for _, c := range chassis {
		if slices.Contains(c.Managers, openBMCManager) && c.Type == earlyChassisType {
			return "OpenBMC before 2020"
		}
	}
	if slices.Contains(alwaysOnVendors, s.Manufacturer) {
		return s.Manufacturer
	}
	return ""
}
