package vsphere

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// The properties that are read.
const (
	pName       = "name"
	pUUID       = "config.uuid"
	pPower      = "runtime.powerState"
	pClean      = "runtime.cleanPowerOff"
	pFailover   = "runtime.vmFailoverInProgress"
	pConnection = "runtime.connectionState"
	pHost       = "runtime.host"
	pBooted     = "runtime.bootTime"
	pProtection = "runtime.dasVmProtection"
	pParent     = "parent"
	pTasks      = "recentTask"
	pTaskKind   = "info.descriptionId"
	pTaskState  = "info.state"
	pTaskError  = "info.error"
)

// vm is what vCenter says of one virtual machine, as far as it counts.
type vm struct {
	ref        types.ManagedObjectReference
	name, uuid string
	// state and connection are vCenter's own words.
	state      types.VirtualMachinePowerState
	connection types.VirtualMachineConnectionState
	// on is the host that runs it, or would, and host what is known of that. Its connection is empty
	// when the account may not read it.
	on   types.ManagedObjectReference
	host host
	// unassigned: it has no host.
	unassigned bool
	// clean: it was powered off in order, by a command or by its guest, and did not end with its host.
	clean bool
	// lost is a host that nobody hears, and that may still run it.
	lostHost string
	booted   time.Time
	// failover: vSphere HA is about to start it on another host.
	failover bool
	// protected: vSphere HA would start it again after a failure of its host.
	protected bool
	// doing are the tasks that have not ended.
	doing []string
	// twice is how many machines have the UUID by which it was looked for.
	matches int
	// replicas are the others with its BIOS UUID, where it was looked for by its instance UUID.
	replicas []vm

	askedAt, answeredAt time.Time
}

// host is what vCenter says of an ESXi host.
type host struct {
	name       string
	connection types.HostSystemConnectionState
	// cluster is what the host belongs to. One that stands alone has its own.
	cluster types.ManagedObjectReference
}

// inventory is what one answer tells of.
type inventory struct {
	machines map[types.ManagedObjectReference]vm
	hosts    map[types.ManagedObjectReference]host
}

// properties are those of one object.
type properties map[string]any

// unreadable stands for a property that exists, and that the account may not read.
type unreadable struct{}

func propertiesOf(o types.ObjectContent) properties {
	p := properties{}
	for _, d := range o.PropSet {
		p[d.Name] = d.Val
	}
	for _, d := range o.MissingSet {
		p[d.Path] = unreadable{}
	}
	return p
}

// value gives a property, or nothing when it is missing or of another type.
func value[T any](p properties, name string) T {
	v, _ := p[name].(T)
	return v
}

// parseObjects puts the machines of an answer together with their hosts and tasks.
func parseObjects(objects []types.ObjectContent) inventory {
	all := map[types.ManagedObjectReference]properties{}
	out := inventory{map[types.ManagedObjectReference]vm{}, map[types.ManagedObjectReference]host{}}
	for _, o := range objects {
		p := propertiesOf(o)
		all[o.Obj] = p
		if o.Obj.Type == "HostSystem" {
			out.hosts[o.Obj] = host{value[string](p, pName), value[types.HostSystemConnectionState](p, pConnection), value[types.ManagedObjectReference](p, pParent)}
		}
	}
	for ref, p := range all {
		if ref.Type != "VirtualMachine" {
			continue
		}
		on := value[types.ManagedObjectReference](p, pHost)
		v := vm{
			ref: ref, name: value[string](p, pName), uuid: strings.ToLower(value[string](p, pUUID)),
			state: value[types.VirtualMachinePowerState](p, pPower), clean: value[bool](p, pClean), failover: value[bool](p, pFailover),
			connection: value[types.VirtualMachineConnectionState](p, pConnection),
			on:         on, host: out.hosts[on], unassigned: p[pHost] == nil,
			booted: value[time.Time](p, pBooted), protected: value[types.VirtualMachineRuntimeInfoDasProtectionState](p, pProtection).DasProtected,
		}
		for _, task := range value[types.ArrayOfManagedObjectReference](p, pTasks).ManagedObjectReference {
			switch t := all[task]; value[types.TaskInfoState](t, pTaskState) {
			case types.TaskInfoStateQueued, types.TaskInfoStateRunning:
				v.doing = append(v.doing, value[string](t, pTaskKind))
			}
		}
		out.machines[ref] = v
	}
	return out
}

// starting are the tasks that may lead from poweredOff to poweredOn. vCenter changes the
// power state only when a task is complete
// (https://developer.broadcom.com/xapis/vsphere-web-services-api/latest/vim.VirtualMachine.PowerState.html).
var startingTasks = []string{
	"VirtualMachine.powerOn", "Datacenter.powerOnVm", "Datacenter.ExecuteVmPowerOnLRO", "Drm.ExecuteVmPowerOnLRO", "VirtualApp.powerOn",
	"VirtualMachine.reset", "VirtualMachine.revertToCurrentSnapshot", "vm.Snapshot.revert",
}

// power gives the power state, or says why vCenter does not know it. The states are those
// of the page above; a word that is not among them is Unknown.
func (v vm) power() (fencing.PowerState, error) {
	if err := v.checkConnected(); err != nil {
		return fencing.Unknown, err
	}
	hasTask := func(tasks ...string) bool {
		return slices.ContainsFunc(v.doing, func(task string) bool { return slices.Contains(tasks, task) })
	}
	switch v.state {
	case types.VirtualMachinePowerStatePoweredOff:
		if v.failover || hasTask(startingTasks...) {
			return fencing.PoweringOn, nil
		}
		if err := v.checkRunsElsewhere(); err != nil {
			return fencing.Unknown, err
		}
		return fencing.Off, nil
	case types.VirtualMachinePowerStatePoweredOn:
		if hasTask("VirtualMachine.powerOff") {
			return fencing.PoweringOff, nil
		}
		return fencing.On, nil
	case types.VirtualMachinePowerStateSuspended:
		return fencing.Suspended, nil // it resumes with its old memory (S12)
	}
	return fencing.Unknown, providers.Problemf(fencing.Malformed, "%s has the unrecognized power state %q; update nodefence", v.name, v.state)
}

// doubt tells why what vCenter says of the machine's power proves nothing: it goes on
// showing the last state that it knew of a machine whose host it has lost
// (https://developer.broadcom.com/xapis/vsphere-web-services-api/latest/vim.VirtualMachine.ConnectionState.html,
// https://developer.broadcom.com/xapis/vsphere-web-services-api/latest/vim.HostSystem.ConnectionState.html).
func (v vm) checkConnected() error {
	const stale = "%q is only the last known power state, and may be wrong"
	switch {
	case v.matches > 1:
		return providers.Problemf(fencing.Ambiguous, "%d virtual machines have the UUID %s, including %s. Remove copies and restored backups, or change "+
			"their UUID. If a replica must keep it, set `system` to the instance UUID", v.matches, v.uuid, v.name)
	case v.connection == types.VirtualMachineConnectionStateDisconnected:
		return providers.Problemf(fencing.Unreachable, "vCenter has no connection to the host of %s (%s): "+stale, v.name, v.describeHost(), v.state)
	case v.connection != types.VirtualMachineConnectionStateConnected:
		return providers.Problemf(fencing.Failed, "%s is %q in vCenter: "+stale, v.name, v.connection, v.state)
	case v.unassigned && v.state == types.VirtualMachinePowerStatePoweredOff:
		// It needs no host until it is started.
	case v.unassigned:
		return providers.Problemf(fencing.Failed, "vCenter reports %s as %q, but lists no host for it", v.name, v.state)
	case v.host.connection == "":
		return providers.Problemf(fencing.Forbidden, "this account cannot see whether vCenter is connected to the host of %s: grant it the Read-only role on the hosts too", v.name)
	case v.host.connection != types.HostSystemConnectionStateConnected:
		return providers.Problemf(fencing.Unreachable, "vCenter has no connection to the host of %s (%s): "+stale, v.name, v.describeHost(), v.state)
	}
	return nil
}

func (v vm) describeHost() string {
	switch {
	case v.unassigned:
		return "no host"
	case v.host.name == "":
		return "a host that this account cannot read"
	}
	return fmt.Sprintf("%s, %s", v.host.name, v.host.connection)
}

func (v vm) identity() fencing.Identity { return fencing.Identity{UUID: v.uuid, InstanceID: v.uuid} }

// raw says in one line what counted.
func (v vm) raw() string {
	text := fmt.Sprintf("%s (%s) is %q and %q, on %s", v.name, v.ref.Value, v.state, v.connection, v.describeHost())
	if v.protected {
		text += ", protected by vSphere HA"
	}
	if len(v.doing) > 0 {
		text += ", in progress: " + strings.Join(v.doing, ", ")
	}
	return text
}

// permission reads whether a machine may be powered off. Whether it may be powered on, too,
// is told in words.
func permission(privileges []types.EntityPrivilege, ref types.ManagedObjectReference) (p fencing.Permission, account string) {
	var text []string
	for _, e := range privileges {
		for _, a := range e.PrivAvailability {
			if e.Entity != ref {
				continue
			}
			word := "lacks "
			if a.IsGranted {
				word = "has "
			}
			text = append(text, word+a.PrivId)
			if a.PrivId == privilegeOff {
				p = fencing.Denied
				if a.IsGranted {
					p = fencing.Permitted
				}
			}
		}
	}
	return p, strings.Join(text, ", ")
}

// said is all that counts for a reading.
func (v vm) reading() providers.Said {
	power, doubt := v.power()
	return providers.Said{
		Identity: v.identity(), Power: power, Doubt: doubt, Hints: fencing.Hints{LastReset: v.booted}, Raw: v.raw(), AskedAt: v.askedAt, AnsweredAt: v.answeredAt,
	}
}

// against finds why a command would fail, or do what nobody wants.
func (v vm) checkCommand(off bool) error {
	power, doubt := v.power()
	if doubt != nil {
		return doubt // stale, or one of several: vCenter could not do it either
	}
	if power == fencing.Suspended && !off {
		return providers.Problemf(fencing.Failed, "%s is suspended, and would resume with its previous memory: power it off first", v.name)
	}
	return nil
}
