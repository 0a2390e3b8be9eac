package vcenter

import (
	"context"
	"fmt"
	"slices"

	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/test/lab"
)

// machineVM is a virtual machine with the power and the identity of a lab machine.
type machineVM struct {
	*simulator.VirtualMachine // must be first: the simulator looks for its object there
	server                    *Server
	machine                   *lab.Machine
	stale                     bool // vCenter receives no updates of the power state
}

// adopt backs each of the simulator's virtual machines with a lab machine.
func (s *Server) adopt(machines []*lab.Machine) error {
	made := s.registry().All("VirtualMachine")
	if len(made) != len(machines) {
		return fmt.Errorf("vcenter: the simulator made %d virtual machines, not %d", len(made), len(machines))
	}
	for i, m := range machines {
		vm := &machineVM{VirtualMachine: made[i].(*simulator.VirtualMachine), server: s, machine: m}
		vm.Name, vm.Config.Name, vm.Summary.Config.Name = m.Name(), m.Name(), m.Name()
		vm.Config.Uuid, vm.Summary.Config.Uuid = m.UUID().String(), m.UUID().String()
		s.registry().Put(vm)
		s.vms = append(s.vms, vm)
	}
	return nil
}

// locked calls do while holding the simulator's lock for the virtual machine.
func (vm *machineVM) locked(do func()) {
	registry := vm.server.registry()
	registry.WithLock(&simulator.Context{Context: context.Background(), Map: registry}, vm, do)
}

// syncPower copies each lab machine's power state to its virtual machine, unless that is stale. vCenter has only
// three states, so a guest that is shutting down is on. Only a power-on sets bootTime (VirtualMachineRuntimeInfo), so a
// guest's own reboot is invisible.
func (s *Server) syncPower() {
	for _, vm := range s.vms {
		vm.locked(func() {
			if vm.stale {
				return
			}
			st := vm.machine.State()
			vm.Runtime.BootTime = nil
			switch st.Power {
			case lab.Off:
				vm.Runtime.PowerState = types.VirtualMachinePowerStatePoweredOff
			case lab.Suspended:
				vm.Runtime.PowerState = types.VirtualMachinePowerStateSuspended
			default:
				vm.Runtime.PowerState = types.VirtualMachinePowerStatePoweredOn
				vm.Runtime.BootTime = &st.PoweredAt
			}
		})
	}
}

func (s *Server) find(m *lab.Machine) *machineVM {
	for _, vm := range s.vms {
		if vm.machine == m {
			return vm
		}
	}
	panic(errUnknown)
}

// Change edits the properties of m's virtual machine. The next request overwrites the power state, unless Lose has
// made it stale.
func (s *Server) Change(m *lab.Machine, do func(*mo.VirtualMachine)) {
	vm := s.find(m)
	vm.locked(func() { do(&vm.VirtualMachine.VirtualMachine) })
}

// Lose sets whether vCenter has lost contact with m. While it has, vCenter reports the last known power state.
func (s *Server) Lose(m *lab.Machine, lost bool) {
	s.syncPower()
	vm := s.find(m)
	vm.locked(func() { vm.stale = lost })
}

// ChangeHost edits the properties of the only host.
func (s *Server) ChangeHost(do func(*mo.HostSystem)) {
	registry := s.registry()
	host := registry.Any("HostSystem").(*simulator.HostSystem)
	registry.WithLock(&simulator.Context{Context: context.Background(), Map: registry}, host, func() { do(&host.HostSystem) })
}

// Task adds a task that never finishes. description identifies the operation, such as VirtualMachine.powerOn.
func (s *Server) Task(m *lab.Machine, description string) {
	task := &mo.Task{}
	task.Self = types.ManagedObjectReference{Type: "Task", Value: "task-" + m.Name() + "-" + description}
	task.Info = types.TaskInfo{Key: task.Self.Value, Task: task.Self, DescriptionId: description, State: types.TaskInfoStateRunning}
	s.registry().Put(task)
	s.Change(m, func(vm *mo.VirtualMachine) { vm.RecentTask = append(vm.RecentTask, task.Self) })
}

// power runs a task that changes the machine's power state. As in vCenter, the task fails if the machine is
// already in that state.
func (vm *machineVM) power(ctx *simulator.Context, name string, to types.VirtualMachinePowerState, do func(by string) error) types.ManagedObjectReference {
	return simulator.CreateTask(vm.Self, name, func(*simulator.Task) (types.AnyType, types.BaseMethodFault) {
		if vm.Runtime.PowerState == to {
			return nil, &types.InvalidPowerState{RequestedState: to, ExistingState: to}
		}
		if err := do("vcenter"); err != nil {
			return nil, &types.SystemErrorFault{Reason: err.Error()}
		}
		return nil, nil
	}).Run(ctx)
}

func (vm *machineVM) forbidden(privilege string) *soap.Fault {
	return simulator.Fault("Permission to perform this operation was denied.", &types.NoPermission{Object: &vm.Self, PrivilegeId: privilege})
}

// PowerOffVMTask forces the machine off.
func (vm *machineVM) PowerOffVMTask(ctx *simulator.Context, _ *types.PowerOffVM_Task) soap.HasFault {
	if !vm.server.mayChange(ctx) {
		return &methods.PowerOffVM_TaskBody{Fault_: vm.forbidden("VirtualMachine.Interact.PowerOff")}
	}
	task := vm.power(ctx, "powerOff", types.VirtualMachinePowerStatePoweredOff, vm.machine.ForceOff)
	return &methods.PowerOffVM_TaskBody{Res: &types.PowerOffVM_TaskResponse{Returnval: task}}
}

// PowerOnVMTask starts the machine.
func (vm *machineVM) PowerOnVMTask(ctx *simulator.Context, _ *types.PowerOnVM_Task) soap.HasFault {
	if !vm.server.mayChange(ctx) {
		return &methods.PowerOnVM_TaskBody{Fault_: vm.forbidden("VirtualMachine.Interact.PowerOn")}
	}
	task := vm.power(ctx, "powerOn", types.VirtualMachinePowerStatePoweredOn, vm.machine.PowerOn)
	return &methods.PowerOnVM_TaskBody{Res: &types.PowerOnVM_TaskResponse{Returnval: task}}
}

// authorization is an AuthorizationManager that supports read-only accounts.
type authorization struct {
	*simulator.AuthorizationManager
	server *Server
}

// HasPrivilegeOnEntities grants all privileges to the caller's session, unless its account is read-only.
func (a *authorization) HasPrivilegeOnEntities(ctx *simulator.Context, r *types.HasPrivilegeOnEntities) soap.HasFault {
	out := &types.HasPrivilegeOnEntitiesResponse{}
	for _, entity := range r.Entity {
		e := types.EntityPrivilege{Entity: entity}
		for _, id := range r.PrivId {
			granted := r.SessionId == ctx.Session.Key && a.server.mayChange(ctx)
			e.PrivAvailability = append(e.PrivAvailability, types.PrivilegeAvailability{PrivId: id, IsGranted: granted})
		}
		out.Returnval = append(out.Returnval, e)
	}
	return &methods.HasPrivilegeOnEntitiesBody{Res: out}
}

// Delete removes m's virtual machine from the inventory.
func (s *Server) Delete(m *lab.Machine) {
	registry := s.registry()
	registry.Remove(&simulator.Context{Context: context.Background(), Map: registry}, s.find(m).Self)
}

// Host adds a host without virtual machines, or sets the connection state of a host that it added earlier.
func (s *Server) Host(name string, state types.HostSystemConnectionState) types.ManagedObjectReference {
	registry := s.registry()
	host := &mo.HostSystem{}
	host.Self = types.ManagedObjectReference{Type: "HostSystem", Value: name}
	host.Name = name
	host.Runtime.ConnectionState = state
	cluster := registry.Any("ComputeResource").(*mo.ComputeResource)
	host.Parent = &cluster.Self
	registry.WithLock(&simulator.Context{Context: context.Background(), Map: registry}, cluster, func() {
		if !slices.Contains(cluster.Host, host.Self) {
			cluster.Host = append(cluster.Host, host.Self)
		}
	})
	registry.Put(host)
	return host.Self
}
