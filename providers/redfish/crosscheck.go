package redfish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/redfishdoc"
)

const (
	// maxChassis limits the chassis that are read per system.
	maxChassis = 2
	// crossCheckTimeout keeps the cross-check, which can only veto, from making the reading stale.
	crossCheckTimeout = 2 * time.Second
)

// crossCheck adds the chassis power state and the BMC's uptime to r. A BMC that has just restarted
// may report a running machine as off (openbmc/openbmc#1164).
//
// To spare the BMC, only the second consecutive uncontradicted Off reads the uptime, and it skips
// the chassis. A contradicted Off reads both, because some chassis always report On, and the uptime
// is then the only safeguard.
func (d *driver) crossCheck(ctx context.Context, c *conn, s *system, r *fencing.Reading) {
	ctx, cancel := context.WithTimeout(ctx, crossCheckTimeout)
	defer cancel()
	off := s.Power == fencing.Off
	if d.countOff(c.base, s.Path, off) == 2 && len(s.Managers) == 1 {
		r.Hints.Awake = c.uptime(ctx, *s)
		return
	}
	if d.opts.IgnoreChassis || !off && s.Power != fencing.On {
		return
	}
	r.Raw = providers.CleanRaw(c.redact(s.Raw + c.readChassis(ctx, s)))
	onlyOn := true // every conflicting chassis reports On
	for _, chassis := range s.chassis {
		if conflict := chassis.Conflict(s.System); conflict != "" {
			onlyOn = onlyOn && chassis.Power == fencing.On
			if r.Hints.Conflict == "" {
				r.Hints.Conflict = providers.CleanRaw(c.redact(conflict))
			}
		}
	}
	if off && r.Hints.Conflict != "" {
		d.countOff(c.base, s.Path, false)
		r.Hints.ChassisOn, r.Hints.Awake = onlyOn, c.uptime(ctx, *s)
	}
}

// countOff records a reading and returns the number of consecutive Off readings.
func (d *driver) countOff(base, path string, off bool) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !off {
		delete(d.offCounts[base], path)
		return 0
	}
	if d.offCounts[base] == nil {
		d.offCounts[base] = map[string]int{}
	}
	d.offCounts[base][path]++
	return d.offCounts[base][path]
}

// resetOffCounts makes the driver read the uptime again, because the BMC may have restarted.
func (d *driver) resetOffCounts(base string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.offCounts, base)
}

// readChassis fills in s.chassis and returns a note for the record. It skips a chassis that cannot
// be read, because many accounts and devices show none.
func (c *conn) readChassis(ctx context.Context, s *system) (note string) {
	for _, path := range s.Chassis[:min(len(s.Chassis), maxChassis)] {
		a, err := c.get(ctx, path)
		if err != nil {
			note += fmt.Sprintf(" %s not read: %s", path, providers.KindOf(err))
			continue
		}
		chassis, err := redfishdoc.ParseChassis(path, a.Body)
		if err != nil {
			note += fmt.Sprintf(" %s not understood", path)
			continue
		}
		s.chassis = append(s.chassis, chassis)
		note += fmt.Sprintf(" %s PowerState=%q", path, chassis.PowerText)
	}
	return note
}

// uptime returns how long the system's BMC has been running, or 0 if that is unknown.
func (c *conn) uptime(ctx context.Context, s system) time.Duration {
	if len(s.Managers) != 1 {
		return 0
	}
	a, err := c.get(ctx, s.Managers[0])
	if err != nil {
		return 0
	}
	uptime, _ := redfishdoc.ParseUptime(s.Managers[0], a.Body)
	return uptime
}

// alwaysOnVendors have chassis that report On while their system is off: Cisco's UCS C-series, and
// the emulator of OpenStack's sushy-tools.
var alwaysOnVendors = []string{"Cisco Systems", "Cisco Systems Inc", "Cisco Systems Inc.", "Sushy Emulator"}

// OpenBMC did the same until 2019 (openbmc/bmcweb#27). It reports the hardware vendor's name, so it
// is recognized by its Manager's path and the Chassis schema that it used until the end of that year.
const openBMCManager, earlyChassisType = "/redfish/v1/Managers/bmc", "#Chassis.v1_4_0.Chassis"

// chassisWarning returns advice if the chassis of a running machine may always report On, or else "".
// It goes by the vendor, because the fault shows only once the machine is off.
func (d *driver) chassisWarning(s system) string {
	if d.ignoreChassisSet || s.Power != fencing.On {
		return ""
	}
	for _, c := range s.chassis {
		vendor := s.Manufacturer
		if slices.Contains(c.Managers, openBMCManager) && c.Type == earlyChassisType {
			vendor = "OpenBMC before 2020"
		} else if !slices.Contains(alwaysOnVendors, vendor) {
			continue
		}
		if c.Power == fencing.On && c.ContainsOnly(s.System) {
			return fmt.Sprintf("chassis %s may always report On, like others from %s, and would then block every proof. Power the machine off once: set "+
				"ignoreChassis to true if the chassis still reports On, otherwise to false", c.Path, vendor)
		}
	}
	return ""
}
