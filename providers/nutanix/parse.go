package nutanix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// The words of vmm.v4.ahv.config.PowerState.
const (
	on           = "ON"
	off          = "OFF"
	paused       = "PAUSED"
	undetermined = "UNDETERMINED"
)

type reference struct {
	ID string `json:"extId"`
}

// vm is what counts of vmm.v4.ahv.config.Vm.
type vm struct {
	reference
	Name    string    `json:"name"`
	BIOS    string    `json:"biosUuid"`
	State   string    `json:"powerState"`
	Cluster reference `json:"cluster"`
	// Host runs it. Where one ran that is off, nothing tells.
	Host reference `json:"host"`
}

// cluster is what counts of clustermgmt.v4.config.Cluster.
type cluster struct {
	reference
	Name   string `json:"name"`
	Config struct {
		// Available: Prism Central is in contact with it.
		Available bool `json:"isAvailable"`
	} `json:"config"`

	hosts []host
	// err is why it could not be read.
	err error
}

// host is what counts of clustermgmt.v4.config.Host.
type host struct {
	reference
	Name       string `json:"hostName"`
	Hypervisor struct {
		State      string `json:"state"`
		Connection string `json:"acropolisConnectionState"`
	} `json:"hypervisor"`
}

// task is what counts of prism.v4.config.Task.
type task struct {
	Operation string      `json:"operation"`
	Status    string      `json:"status"`
	Entities  []reference `json:"entitiesAffected"`
	// Affected is how many there are, which may be more than are listed.
	Affected int      `json:"numberOfEntitiesAffected"`
	Errors   messages `json:"errorMessages"`
	Legacy   string   `json:"legacyErrorMessage"`
}

// sighting is all that Prism Central has said of one virtual machine.
type vmStatus struct {
	vm
	// doing are the operations under way, and namesakes the other machines of its name.
	operations []string
	namesakes  []vm
	// clusters has its own, and those of the namesakes, by their IDs.
	clusters map[string]cluster
	// err is why nothing is known of it.
	err error

	askedAt, answeredAt, trustedUntil time.Time
}

// only gives the one machine that is meant.
func findOne(w selector, all []vm) (vm, error) {
	found := w.matches(all)
	switch len(found) {
	case 0:
		return vm{}, providers.Problemf(fencing.NotFound, "this account sees no virtual machine with %s in Prism Central. A failed-over or imported machine "+
			"has a new UUID: set `system` to it. Not found does not mean powered off", w)
	case 1:
		return found[0], nil
	}
	return vm{}, providers.Problemf(fencing.Ambiguous, "%d virtual machines have %s: set `system` to the UUID", len(found), w)
}

// doneTo names the tasks that may be about a machine. The API has no list of operations, so none is
// known to leave a machine off.
func activeOperations(v vm, tasks []task) (operations []string) {
	for _, t := range tasks {
		if slices.Contains(t.Entities, v.reference) || t.Affected > len(t.Entities) {
			operations = append(operations, t.Operation)
		}
	}
	return operations
}

// power gives the power state, or why there is none.
func (s vmStatus) power() (fencing.PowerState, error) {
	if err := s.stale(s.vm); err != nil {
		return fencing.Unknown, err
	}
	switch s.State {
	case on:
		return fencing.On, nil
	case paused:
		return fencing.Suspended, nil // S12
	case undetermined:
		return fencing.Unknown, providers.Problemf(fencing.Busy, "Prism Central cannot determine the power state of %s: check its host", s.Name)
	case off:
		if len(s.operations) > 0 {
			return fencing.Unknown, providers.Problemf(fencing.Busy, "%s is OFF, but a task in progress may start it: wait for %s, or cancel it", s.Name, strings.Join(s.operations, ", "))
		}
		if err := s.checkRunningElsewhere(); err != nil {
			return fencing.Unknown, err
		}
		return fencing.Off, nil
	}
	return fencing.Unknown, providers.Problemf(fencing.Malformed, "%s has the unrecognized power state %q", s.Name, s.State)
}

// stale tells why the record of a machine proves nothing: Prism Central goes on showing the last that it
// has heard.
func (s vmStatus) stale(v vm) error {
	c := s.clusters[v.Cluster.ID]
	switch {
	case c.err != nil:
		return c.err
	case !c.Config.Available:
		return providers.Problemf(fencing.Unreachable, "Prism Central has lost contact with cluster %s, so %q is only the last known state of %s: check Prism Element", c.Name, v.State, v.Name)
	case len(c.hosts) == 0:
		return providers.Problemf(fencing.Forbidden, "this account sees no hosts of cluster %s in Prism Central: grant it the Prism Viewer role", c.Name)
	}
	for _, h := range c.hosts {
		if h.reference == v.Host && !h.connected() {
			return providers.Problemf(fencing.Unreachable, "cluster %s has lost contact with host %s, so %q is only the last known state of %s: wait for HA, or check that host", c.Name, h.Name, v.State, v.Name)
		}
	}
	return nil
}

func (h host) connected() bool { return h.Hypervisor.Connection == "CONNECTED" }

// settled tells whether a host neither runs machines unseen, nor has any that HA is yet to start
// (clustermgmt.v4.config.HypervisorState).
func (h host) settled() bool {
	switch h.Hypervisor.State {
	case "ENTERED_MAINTENANCE_MODE":
		return true // it was emptied, and may be restarting
	case "ACROPOLIS_NORMAL", "ENTERING_MAINTENANCE_MODE", "RESERVING_FOR_HA_FAILOVER", "RESERVED_FOR_HA_FAILOVER", "HA_HEALING_SOURCE", "HA_HEALING_TARGET":
		return h.connected()
	}
	return false
}

// elsewhere tells why the Node may run although its machine is called off: on a host that is cut off,
// or in the copy that a failover to another cluster has made, which has another UUID and the same name.
func (s vmStatus) checkRunningElsewhere() error {
	for _, v := range append([]vm{s.vm}, s.namesakes...) {
		if v.ID != s.ID && (v.State != off || s.stale(v) != nil) {
			return providers.Problemf(fencing.Ambiguous, "OFF proves nothing while another virtual machine named %s may be running (%s): if the Node failed "+
				"over to it, set `system` to its UUID; otherwise rename one", s.Name, v.ID)
		}
		for _, h := range s.clusters[v.Cluster.ID].hosts {
			if !h.settled() {
				return providers.Problemf(fencing.Unreachable, "OFF proves nothing while host %s is %q and %q: %s may still be running there, or "+
					"HA may start it. Repair or remove the host", h.Name, h.Hypervisor.Connection, h.Hypervisor.State, s.Name)
			}
		}
	}
	return nil
}

// identity gives the machine's. A provider ID has the UUID with which the machine was made; after a
// failover only its BIOS UUID may still be that one.
func (v vm) identity(expected fencing.Expectation) fencing.Identity {
	id := fencing.Identity{UUID: strings.ToLower(cmp.Or(v.BIOS, v.ID)), InstanceID: strings.ToLower(v.ID)}
	if fencing.SameUUID(id.UUID, expected.InstanceID) {
		id.InstanceID = expected.InstanceID
	}
	return id
}

// said is all that counts for a reading.
func (s vmStatus) observation(expected fencing.Expectation) providers.Said {
	power, doubt := s.power()
	raw := fmt.Sprintf("%s (%s) in the cluster %s is %q", s.Name, s.ID, s.clusters[s.Cluster.ID].Name, s.State)
	return providers.Said{Identity: s.identity(expected), Power: power, Doubt: doubt, Raw: raw, AskedAt: s.askedAt, AnsweredAt: s.answeredAt}
}
