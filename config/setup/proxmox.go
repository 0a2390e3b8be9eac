package setup

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Every host of a Proxmox cluster reports all of its machines. To survive the loss of a host, a configuration uses
// several hosts as management paths. It selects machines by VM ID, because a search by name or UUID needs every host.

// maxClusterPaths bounds the management paths to one cluster. Three allow for a failure during another host's maintenance.
const maxClusterPaths = 3

var leadingVMID = regexp.MustCompile(`^VM ([0-9]+) `)

// vmID returns the VM ID at the start of the proxmox driver's evidence, or "".
func (m Machine) vmID() string {
	if found := leadingVMID.FindStringSubmatch(m.Raw); m.ReadBy == "proxmox" && found != nil {
		return found[1]
	}
	return ""
}

// hostsReporting returns the endpoints in found that report the machine m.
func hostsReporting(m Machine, found []Pair) (hosts []*Endpoint) {
	for _, p := range found {
		if sameMachine(m, p.Machine) {
			hosts = append(hosts, p.Machine.Endpoint)
		}
	}
	return hosts
}

// asCluster returns the endpoints if they are several Proxmox hosts, and otherwise nil.
func asCluster(hosts []*Endpoint) []*Endpoint {
	if len(hosts) < 2 || slices.ContainsFunc(hosts, func(e *Endpoint) bool { return e.Driver != "proxmox" }) {
		return nil
	}
	return hosts
}

// paths returns the group as it is seen through each of its management paths, named after that path's provider.
func (g Group) paths() []Group {
	if len(g.cluster) == 0 {
		return []Group{g}
	}
	var paths []Group
	for i, host := range g.cluster {
		path := g
		if i > 0 {
			path.Name = fmt.Sprintf("%s-host-%d", g.Name, i+1)
		}
		path.Secret, path.Pairs = host.Account, slices.Clone(g.Pairs)
		for j := range path.Pairs {
			path.Pairs[j].Machine.Endpoint = host
		}
		paths = append(paths, path)
	}
	return paths
}

var providerVMID = regexp.MustCompile(`^proxmox://.*/[0-9]+$`)

// hasVMIDsInProviderIDs reports whether each Node's provider ID ends in its VM ID, so that a template also covers new nodes.
func (g Group) hasVMIDsInProviderIDs() bool {
	return g.Driver == "proxmox" && !slices.ContainsFunc(g.Pairs, func(p Pair) bool {
		id := p.Node.ProviderID
		return !providerVMID.MatchString(id) || !g.unverified && !strings.HasSuffix(id, "/"+p.Machine.vmID())
	})
}

// proxmoxMachines writes the machine section of a path to one host, whose certificate the provider pins.
func (d *draft) proxmoxMachines(g Group, r role) {
	listed := g.pairsOf(r)
	address := yamlString(g.Pairs[0].Machine.Address)
	switch {
	case g.hasVMIDsInProviderIDs():
		d.line(4, "template: %s", address)
		d.line(4, "system: %q", byProviderID)
	case g.unverified, len(listed) == 0:
		d.line(4, "template: %s", address)
		d.line(4, `system: "{{ .SystemUUID }}" # this search needs every host; nodefence check names the VM IDs to use instead`)
	default:
		d.line(4, "nodes: # system is the VM ID; each reading also verifies the machine's UUID")
		for _, p := range listed {
			d.line(6, "%s: {address: %s, system: %q}", yamlString(p.Node.Name), address, p.Machine.vmID())
		}
	}
}

// otherHosts writes the group's additional management paths.
func (d *draft) otherHosts(paths []Group, r role) {
	if len(paths) == 0 {
		return
	}
	d.comment(2, "These hosts report the same machines, so nodefence keeps working when a host fails.")
	d.line(2, "also:")
	for _, path := range paths {
		d.line(2, "- provider: %s", path.Name)
		d.line(4, "machine:")
		d.margin += 2
		d.proxmoxMachines(path, r)
		d.margin -= 2
	}
}
