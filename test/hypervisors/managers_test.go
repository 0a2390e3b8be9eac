package hypervisors

import (
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/nutanix"
	"github.com/nodefence/nodefence/providers/proxmox"
	"github.com/nodefence/nodefence/providers/vsphere"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/prismapi"
	"github.com/nodefence/nodefence/test/lab/pveapi"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

const managerAddress = managerHost + ":443"

var account = providers.Credentials{Username: "fence@pve!token", Password: "example-secret"}

func (c *cluster) leaderOf(factory providers.Factory, system string) func() (providers.Driver, providers.Machine) {
	return func() (providers.Driver, providers.Machine) {
		return c.newDriver(factory, "{}"), providers.Machine{Address: managerAddress, System: system, Credentials: account}
	}
}

// startProxmox follows qemu-server 9.2.6 (vm_suspend, vm_start, QemuMigrate.pm) and pve-ha-manager (Manager.pm). The first
// host serves the API.
func startProxmox(w *world) platform {
	c := newCluster(w)
	s := pveapi.StartOn(w.net.Listen(managerAddress), pveapi.Token{ID: account.Username, Secret: account.Password})
	w.t.Cleanup(s.Close)
	c.manager = manager{
		newLeader: c.leaderOf(proxmox.New, pick(w, "100", machineName, "")), saves: true, selfFences: true,
		excuse: func(*host) exception { return movedByHand },
		publish: func() {
			vm := pveapi.VM{ID: 100, Name: machineName, UUID: machineUUID, Node: c.owner.name, Status: "stopped", Lock: c.lock}
			if c.owner.saved != 0 {
				vm.SavedState = "local-lvm:vm-100-state-suspend"
			}
			if c.known == fencing.On {
				vm.Status = "running"
			}
			switch {
			case !c.ha:
			case c.target != nil:
				vm.HA = "migrate"
			case c.owner.dead && c.known == fencing.On: // HA has found no host until it takes the machine over.
				vm.HA = "recovery"
			case c.known == fencing.On || c.restarting:
				vm.HA = "started"
			default:
				vm.HA = "stopped"
			}
			s.Put(vm)
			for _, h := range w.hosts {
				s.Offline(h.name, h.lost)
			}
			s.LoseQuorum(w.hosts[0].lost || w.hosts[1].lost && w.hosts[2].lost)
		},
	}
	return c
}

// startNutanix follows the descriptions of the vmm and clustermgmt APIs. They give no timing, so HA may act at any time.
func startNutanix(w *world) platform {
	c := newCluster(w)
	s := prismapi.StartOn(w.net.Listen(managerAddress), prismapi.Records{}, prismapi.Account{Name: account.Username, Password: account.Password})
	w.t.Cleanup(s.Close)
	c.manager = manager{
		newLeader: c.leaderOf(nutanix.New, ""),
		excuse: func(h *host) exception {
			if h.noticed {
				return noException
			}
			return unseenAHV
		},
		publish: func() {
			vm := prismapi.VM{ID: machineUUID, Name: machineName, State: "OFF", Cluster: "east", Host: c.owner.name}
			if c.known == fencing.On {
				vm.State = "ON"
			}
			records := prismapi.Records{VMs: []prismapi.VM{vm}, Clusters: []prismapi.Cluster{{ID: vm.Cluster}}}
			if c.restarting && !c.owner.lost || c.target != nil {
				records.Tasks = []prismapi.Task{{Operation: "kVmSetPowerState", Status: "RUNNING", VM: vm.ID}}
			}
			for _, h := range w.hosts {
				state := prismapi.Host{ID: h.name, State: "ACROPOLIS_NORMAL", Connection: "CONNECTED"}
				if h.lost {
					state.State, state.Connection = "HA_FAILOVER_SOURCE", "DISCONNECTED"
				}
				records.Clusters[0].Hosts = append(records.Clusters[0].Hosts, state)
			}
			s.With(func(r *prismapi.Records) { *r = records })
		},
	}
	return c
}

// startVSphere follows the reference of VirtualMachineRuntimeInfo. Before vSphere 7.0.2, it does not report a failover.
func startVSphere(w *world) platform {
	c := newCluster(w)
	m := lab.New(lab.Config{Name: machineName, UUID: lab.MustUUID(machineUUID)})
	w.t.Cleanup(m.Close)
	s, err := vcenter.Start(vcenter.Config{
		Machines: []*lab.Machine{m}, Accounts: []vcenter.Account{{Name: account.Username, Password: account.Password}}, Listener: w.net.Listen(managerAddress),
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(s.Close)
	s.Lose(m, true) // The model sets the power state.
	reportsFailover := w.chance(50)
	c.manager = manager{
		newLeader: c.leaderOf(vsphere.New, ""), restart: s.ForgetSessions, saves: true,
		excuse: func(h *host) exception {
			switch {
			case c.replaced:
				return isolatedCopy
			case !h.noticed:
				return unseenESXi
			}
			return noException
		},
		publish: func() {
			runtime := types.VirtualMachineRuntimeInfo{ConnectionState: types.VirtualMachineConnectionStateConnected}
			for _, h := range w.hosts {
				state := types.HostSystemConnectionStateConnected
				if h.lost {
					state = types.HostSystemConnectionStateNotResponding
				}
				if ref := s.Host(h.name, state); h == c.owner {
					runtime.Host = &ref
				}
			}
			if c.owner.lost {
				runtime.ConnectionState = types.VirtualMachineConnectionStateDisconnected
			}
			switch c.known {
			case fencing.On:
				runtime.PowerState = types.VirtualMachinePowerStatePoweredOn
			case fencing.Suspended:
				runtime.PowerState = types.VirtualMachinePowerStateSuspended
			default:
				runtime.PowerState, runtime.CleanPowerOff = types.VirtualMachinePowerStatePoweredOff, new(c.clean)
				runtime.VmFailoverInProgress = new(c.restarting && reportsFailover)
			}
			s.Change(m, func(vm *mo.VirtualMachine) { vm.Runtime = runtime })
		},
	}
	return c
}
