package vsphere

import (
	"sync"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// When vCenter hears nothing of a host, vSphere HA registers its machines on others, and so may a
// person. There they are powered off until somebody starts them, while their old selves may go on
// running and writing on the host that nobody hears. vCenter tells of the new place only.

// nowhere is the host of a machine that has none.
var noHost types.ManagedObjectReference

// places remembers on which host each machine last ran.
type lastHosts struct {
	mu sync.Mutex
	at map[string]types.ManagedObjectReference
}

func (p *lastHosts) host(uuid string) types.ManagedObjectReference {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at[uuid]
}

// see notes where a machine runs, and finds out of one that does not whether it may run elsewhere.
func (p *lastHosts) observe(uuid string, v vm, read inventory) vm {
	if v.state == types.VirtualMachinePowerStatePoweredOn && v.on != noHost {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.at == nil {
			p.at = map[string]types.ManagedObjectReference{}
		}
		p.at[uuid] = v.on
		return v
	}
	v.lostHost = read.lostHost(v, p.host(uuid))
	return v
}

// lost names a host that nobody hears and that may still run a machine which is called off, or
// nobody. ran is where the machine ran last, as far as that is known. Where it is not, as after a
// restart of nodefence, it may have been any host of the cluster.
func (i inventory) lostHost(v vm, ran types.ManagedObjectReference) (name string) {
	if v.clean || ran != noHost && ran == v.on {
		return "" // it ended in order, or where it ran
	}
	if _, there := i.hosts[ran]; ran != noHost && !there {
		return ran.Value // it was taken out of vCenter
	}
	cluster := i.hosts[v.on].cluster
	for ref, h := range i.hosts {
		near := ref == ran || cluster != noHost && h.cluster == cluster
		if near && h.connection != types.HostSystemConnectionStateConnected && (name == "" || h.name < name) {
			name = h.name
		}
	}
	return name
}

// elsewhere tells why a machine that is called off may run all the same.
func (v vm) checkRunsElsewhere() error {
	if v.lostHost != "" {
		return providers.Problemf(fencing.Unreachable, "%s is powered off in vCenter, but may still be running on the unreachable host %s. Only if you have "+
			"verified that this host is off, run nodefence confirm-off or start the machine", v.name, v.lostHost)
	}
	for _, r := range v.replicas {
		if power, _ := r.power(); power != fencing.Off {
			return providers.Problemf(fencing.Ambiguous, "%s is powered off, but %s has the same BIOS UUID and is not off (%q): if the Node now runs "+
				"there, set `system` to that machine's instance UUID", v.name, r.name, r.state)
		}
	}
	return nil
}
