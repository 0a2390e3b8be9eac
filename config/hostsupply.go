package config

import (
	"fmt"
	"slices"
)

// hypervisorDrivers are the drivers whose machines can migrate between hosts that their owner can switch off.
var hypervisorDrivers = []string{"kubevirt", "libvirt", "nutanix", "openstack", "proxmox", "vsphere"}

// SupplyWarning returns a warning if the group has a supply path for virtual machines, and otherwise "". Such a path leads
// to a host, and nothing verifies that the machine still runs there.
func (g *Group) SupplyWarning() string {
	virtual := func(w *Way) bool { return slices.Contains(hypervisorDrivers, w.provider.DriverName) }
	for _, w := range g.managementPaths {
		if w.supply && !virtual(w) && slices.ContainsFunc(g.managementPaths, virtual) {
			return fmt.Sprintf("the supply path %s does not follow a virtual machine that migrates, so nodefence could taint a running node or power off a healthy host. "+
				"It is safe only with readOnly and one node per host that never moves; otherwise remove it and use confirm-off", w.name)
		}
	}
	return ""
}
