package cli

import (
	"fmt"
	"maps"
	"slices"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// WarnAboutSerials calls warn for each configured serial number that is valid, but cannot prove a machine's identity.
func WarnAboutSerials(cfg *config.Configuration, warn func(string)) {
	for i := range cfg.Groups {
		g := &cfg.Groups[i]
		entries := []map[string]config.NodeMachine{g.Addressing.Nodes} // They have the order of the paths.
		for _, also := range g.Also {
			entries = append(entries, also.Addressing.Nodes)
		}
		for j, path := range g.ManagementPaths() {
			_, namesInstances := path.Provider().Driver().(providers.Namer)
			for _, node := range slices.Sorted(maps.Keys(entries[j])) {
				if serial := entries[j][node].Serial; serial != "" && !provesMachine(serial, namesInstances) {
					warn(fmt.Sprintf("group %s: the serial %q of node %s is a vendor placeholder, so nodefence ignores it; "+
						"unless the machine reports the Node's system UUID, program a real serial number", g.Name, serial, node))
				}
			}
		}
	}
}

// provesMachine reports whether a machine that reports the serial number would be proved by it.
func provesMachine(serial string, mayBeInstanceID bool) bool {
	reported := fencing.Identity{Serial: serial}
	if mayBeInstanceID {
		reported.InstanceID = serial
	}
	match, _ := fencing.Expectation{Identity: fencing.Identity{Serial: serial}}.Match(reported)
	return match == fencing.IdentityProved
}
