package onboard

import (
	"fmt"
	"slices"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
)

// estimateSize returns the approximate size of the configuration if every listed BMC matches a node. Machines behind a
// hypervisor need no entry of their own.
func estimateSize(nodes []setup.Node, endpoints []*setup.Endpoint) int {
	// entryBytes covers an entry's keys, indentation and fingerprint, and fixedBytes the comments and other settings.
	const entryBytes, fixedBytes = 135, 8 << 10
	var machines, addressBytes, nameBytes int
	for _, e := range endpoints {
		if !slices.Contains(setup.Hypervisors, e.Driver) {
			n := max(1, len(e.Names())) // a chassis has several
			machines += n
			addressBytes += n * (len(e.Address) + len(e.System))
		}
	}
	for _, n := range nodes {
		nameBytes += len(n.Name)
	}
	entries := min(machines, len(nodes))
	if entries == 0 {
		return fixedBytes
	}
	return fixedBytes + entries*entryBytes + addressBytes*entries/machines + nameBytes*entries/len(nodes)
}

// checkSize returns an error if a configuration of this size could not be loaded.
func checkSize(size int) error {
	if size <= config.MaxSize {
		return nil
	}
	return fmt.Errorf("the configuration would have about %d bytes, but the limit is %d; instead of one entry per node, "+
		"address the machines with machine.template and trust their certificates with tls.caFile (see docs/configuration.md)", size, config.MaxSize)
}
