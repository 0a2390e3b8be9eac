package config

import (
	"fmt"
	"slices"
	"strings"
)

// hypervisorDrivers are the drivers whose machines can migrate between hosts that their owner can switch off.
// TestDriverTable in controller/setup fails if one is missing.
var hypervisorDrivers = []string{"kubevirt", "libvirt", "nutanix", "openstack", "proxmox", "vsphere"}

// SupplyWarning returns a warning if the group's supply paths could report a running machine as off, and otherwise "".
func (g *Group) SupplyWarning() string {
	warnings := []string{g.HostSupplyWarning(), g.feedsWarning()}
	return strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), ". Also, ")
}

// feedsWarning returns a warning if the group has several supply paths. They may be two routes to one outlet, so they must
// neither invalidate the configuration nor raise an alert.
func (g *Group) feedsWarning() string {
	var names []string
	for _, w := range g.managementPaths {
		if w.supply {
			names = append(names, w.name)
		}
	}
	if len(names) < 2 {
		return ""
	}
	return "each of the supply paths " + strings.Join(names, " and ") + " can report a machine as off by itself. If they switch different power feeds, " +
		"nodefence could taint a running node. One path must switch all of a machine's power cords; for two PDUs, use a webhook that switches both, or a watchdog"
}

// HostSupplyWarning returns a warning if the group has a supply path for virtual machines, and otherwise "". Such a path leads
// to a host, and nothing verifies that the machine still runs there.
func (g *Group) HostSupplyWarning() string {
	virtual := func(w *Way) bool { return slices.Contains(hypervisorDrivers, w.provider.DriverName) }
	for _, w := range g.managementPaths {
		if w.supply && !virtual(w) && slices.ContainsFunc(g.managementPaths, virtual) {
			return fmt.Sprintf("the supply path %s does not follow a virtual machine that migrates, so nodefence could taint a running node or power off a healthy host. "+
				"Remove it, and rely on the platform's HA, storage fencing or confirm-off", w.name)
		}
	}
	return ""
}
