package vcenter

import (
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/test/lab"
)

// Place registers m on a connected host, as vMotion or vSphere HA does. protected says whether HA would restart it.
func (s *Server) Place(m *lab.Machine, host string, protected bool) {
	ref := s.Host(host, types.HostSystemConnectionStateConnected)
	s.Lose(m, false)
	s.Change(m, func(vm *mo.VirtualMachine) {
		vm.Runtime.Host, vm.Runtime.ConnectionState, vm.Runtime.DasVmProtection = &ref, types.VirtualMachineConnectionStateConnected, nil
		if protected {
			vm.Runtime.DasVmProtection = &types.VirtualMachineRuntimeInfoDasProtectionState{DasProtected: true}
		}
	})
}

// LoseHost sets whether a host is not responding. Its machines are then disconnected, and keep their last known power state.
func (s *Server) LoseHost(host string, lost bool) {
	ofHost, ofVM := types.HostSystemConnectionStateConnected, types.VirtualMachineConnectionStateConnected
	if lost {
		ofHost, ofVM = types.HostSystemConnectionStateNotResponding, types.VirtualMachineConnectionStateDisconnected
	}
	s.syncPower()
	ref := s.Host(host, ofHost)
	for _, vm := range s.vms {
		vm.locked(func() {
			if on := vm.Runtime.Host; on != nil && *on == ref {
				vm.stale, vm.Runtime.ConnectionState = lost, ofVM
			}
		})
	}
}
