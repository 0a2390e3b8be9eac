package proxmox

import (
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// cluster is what one node says of the whole cluster.
type cluster struct {
	// quorate: the node belongs to the majority. What others say may be long out of date.
	quorate bool
	online  map[string]bool // by the node's name
	vms     []vm
}

// vm is where a virtual machine is.
type vm struct {
	ID       int    `json:"vmid"`
	Name     string `json:"name"`
	Node     string `json:"node"`
	Type     string `json:"type"`
	Template int    `json:"template"`
	// Uptime is for how many seconds it has run, or zero.
	Uptime int64 `json:"uptime"`
}

// member is one entry of /cluster/status.
type member struct {
	Type    string `json:"type"`
	Name    string `json:"name"`
	Quorate *int   `json:"quorate"`
	Online  *int   `json:"online"`
}

// parseCluster joins both lists. A node that stands alone has no entry for a cluster, and is
// its own majority.
func parseCluster(members []member, vms []vm) (cluster, error) {
	c := cluster{quorate: true, online: map[string]bool{}}
	for _, m := range members {
		switch m.Type {
		case "cluster":
			c.quorate = m.Quorate != nil && *m.Quorate == 1
		case "node":
			c.online[m.Name] = m.Online != nil && *m.Online == 1
		}
	}
	if len(c.online) == 0 {
		return c, providers.Problemf(fencing.Malformed, "/cluster/status lists no nodes")
	}
	for _, v := range vms {
		if v.Type == "qemu" && v.Template == 0 {
			c.vms = append(c.vms, v)
		}
	}
	return c, nil
}

// find gives the virtual machine with a VM ID or a name. Names may be there twice.
func (c cluster) find(w selector) (vm, error) {
	var found []vm
	for _, v := range c.vms {
		if w.vmid != 0 && v.ID == w.vmid || w.name != "" && v.Name == w.name {
			found = append(found, v)
		}
	}
	return onlyMatch(found, w, len(c.vms))
}

func onlyMatch(found []vm, w selector, total int) (vm, error) {
	switch len(found) {
	case 0:
		return vm{}, providers.Problemf(fencing.NotFound, "the cluster lists no virtual machine with %s among %d: %s", w, total, notFoundAdvice)
	case 1:
		return found[0], nil
	}
	return vm{}, providers.Problemf(fencing.Ambiguous, "virtual machines %d and %d both have %s: set `system` to the VM ID", found[0].ID, found[1].ID, w)
}

const notFoundAdvice = "check that this is the right cluster and that the token has VM.Audit on the machine. Not found does not mean powered off"

// mayBelieve tells what stands against believing a node's word about a virtual machine.
func (c cluster) checkOnline(v vm) error {
	switch {
	case !c.quorate:
		return providers.Problemf(fencing.Failed, "the Proxmox node that responded has lost quorum: its data may be stale, and the machines may be running elsewhere")
	case !c.online[v.Node]:
		return providers.Problemf(fencing.Unreachable, "the hypervisor %s is offline, but its machines may still be running: check by its BMC whether %s is off, or wait until HA has moved virtual machine %d", v.Node, v.Node, v.ID)
	}
	return nil
}

// state is what a node says of a virtual machine of its own
// (https://pve.proxmox.com/pve-docs/api-viewer/#/nodes/{node}/qemu/{vmid}/status/current).
type state struct {
	Status string `json:"status"`
	QMP    string `json:"qmpstatus"`
	Lock   string `json:"lock"`
	HA     struct {
		Managed int    `json:"managed"`
		State   string `json:"state"`
	} `json:"ha"`

	vm                  vm
	uuid                string
	askedAt, answeredAt time.Time
	trustedUntil        time.Time
}

// powers are QEMU's run states (https://www.qemu.org/docs/master/interop/qemu-qmp-ref.html,
// RunState), as far as there is a process.
var runStates = map[string]fencing.PowerState{
	"running": fencing.On, "colo": fencing.On,
	// It stands still for good: a machine that hangs.
	"guest-panicked": fencing.On, "internal-error": fencing.On,
	"prelaunch": fencing.PoweringOn,
	"shutdown":  fencing.PoweringOff,
	// It goes on with its old memory, here or on another node (S12).
	"paused": fencing.Suspended, "suspended": fencing.Suspended, "io-error": fencing.Suspended, "watchdog": fencing.Suspended, "debug": fencing.Suspended,
	"save-vm": fencing.Suspended, "restore-vm": fencing.Suspended,
	"inmigrate": fencing.Suspended, "finish-migrate": fencing.Suspended, "postmigrate": fencing.Suspended,
}

// power gives the power state, or why there is none.
func (s state) power() (fencing.PowerState, error) {
	switch {
	case s.Status == "running" && s.QMP == "":
		return fencing.On, nil
	case s.Status == "running" && runStates[s.QMP] != fencing.Unknown:
		return runStates[s.QMP], nil
	case s.Status != "stopped", s.QMP != "" && s.QMP != "stopped":
		return fencing.Unknown, providers.Problemf(fencing.Malformed, "virtual machine %d has an unrecognized combination of statuses, %q and %q", s.vm.ID, s.Status, s.QMP)
	}
	switch s.Lock {
	case "":
		return s.stopped()
	case "suspended", "suspending":
		return fencing.Suspended, nil // S12: hibernated
	}
	return fencing.Unknown, providers.Problemf(fencing.Busy, "virtual machine %d is stopped but locked (%s): an operation is still running, or left a stale lock. Only if none is running, run qm unlock %d", s.vm.ID, s.Lock, s.vm.ID)
}

// ha is what the HA manager does with a stopped virtual machine, by the state in which it has it
// ($valid_service_states in src/PVE/HA/Manager.pm of pve-ha-manager; the manual tells what they mean:
// https://pve.proxmox.com/pve-docs/chapter-ha-manager.html). Those that are not here say nothing.
var haStates = map[string]fencing.PowerState{
	// It stays stopped until somebody asks for something else. In error HA has given up.
	"stopped": fencing.Off, "request_stop": fencing.Off, "error": fencing.Off,
	// HA starts it, here or on another node, within some 20 seconds.
	"started": fencing.PoweringOn, "request_start": fencing.PoweringOn, "request_start_balance": fencing.PoweringOn, "recovery": fencing.PoweringOn,
}

// stopped judges a virtual machine that is stopped and not locked.
func (s state) stopped() (fencing.PowerState, error) {
	if s.HA.Managed == 0 {
		return fencing.Off, nil
	}
	if power := haStates[s.HA.State]; power != fencing.Unknown {
		return power, nil
	}
	// fence, freeze, migrate and relocate end in one of the others; none is there yet when HA has just
	// been given the machine.
	return fencing.Unknown, providers.Problemf(fencing.Busy, "virtual machine %d is stopped, but HA may start it from its state %q. If this persists, check `ha-manager status`", s.vm.ID, s.HA.State)
}

// said is all that counts for a reading.
func (s state) reading() providers.Said {
	power, doubt := s.power()
	return providers.Said{Identity: fencing.Identity{UUID: s.uuid}, Power: power, Doubt: doubt, Raw: s.raw(), AskedAt: s.askedAt, AnsweredAt: s.answeredAt}
}

// against finds why a command would fail, or do what nobody wants.
func (s state) checkCommand(to fencing.PowerState) error {
	switch power, doubt := s.power(); {
	case doubt != nil:
		return doubt
	case to == fencing.On && power == fencing.Suspended:
		return providers.Problemf(fencing.Failed, "virtual machine %d is suspended, and would resume with its previous memory", s.vm.ID)
	case to == fencing.Off && power == fencing.Suspended && s.Status == "stopped":
		return providers.Problemf(fencing.Failed, "virtual machine %d is hibernated, so it cannot be powered off: start it, or discard its saved memory", s.vm.ID)
	}
	return nil
}

// raw says in one line what counted, and what may start the machine.
func (s state) raw() string {
	text := fmt.Sprintf("VM %d %s on %s is %q", s.vm.ID, s.vm.Name, s.vm.Node, s.Status)
	if s.QMP != "" && s.QMP != s.Status {
		text += fmt.Sprintf(" (%s)", s.QMP)
	}
	if s.Lock != "" {
		text += fmt.Sprintf(", lock %q", s.Lock)
	}
	if s.HA.Managed == 1 {
		text += fmt.Sprintf(", managed by HA (%s)", s.HA.State)
	}
	return text
}

// uuidOf reads the UUID in a configuration's smbios1, such as uuid=…,manufacturer=….
func uuidOf(smbios1 string) string {
	for _, part := range strings.Split(smbios1, ",") {
		if id, ok := strings.CutPrefix(part, "uuid="); ok && uuidForm.MatchString(id) {
			return strings.ToLower(id)
		}
	}
	return ""
}
