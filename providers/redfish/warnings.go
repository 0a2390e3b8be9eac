package redfish

import (
	"fmt"
	"slices"

	"github.com/nodefence/nodefence/fencing"
)

// alwaysOn are the makers whose chassis say On while the system in them is off: Cisco's UCS
// C-series, and the emulator of OpenStack's sushy-tools.
var alwaysOnVendors = []string{"Cisco Systems Inc", "Cisco Systems Inc.", "Sushy Emulator"}

// OpenBMC did so until 2019 (openbmc/bmcweb#27). Its machines have the names of their makers, but the place of its
// Manager is its own, and its chassis were of this version of the schema until the end of that year.
const (
	openBMC      = "/redfish/v1/Managers/bmc"
	earlyChassis = "#Chassis.v1_4_0.Chassis"
)

// foresee tells what will stand against an Off of this machine that is no doubt of it, and what to
// set. A machine that runs does not show it, but whose it is.
func (d *driver) chassisWarning(s system) string {
	if d.ignoreChassisSet || s.power != fencing.On {
		return ""
	}
	for _, c := range s.seen {
		whose := s.manufacturer
		if c.manager == openBMC && c.kind == earlyChassis {
			whose = "OpenBMC before 2020"
		} else if !slices.Contains(alwaysOnVendors, s.manufacturer) {
			continue
		}
		if c.power == fencing.On && c.containsOnly(s) {
			return fmt.Sprintf("chassis %s may always report On, like others from %s, and would then block every proof. Power the machine off once: set "+
				"ignoreChassis to true if the chassis still reports On, otherwise to false", c.path, whose)
		}
	}
	return ""
}
