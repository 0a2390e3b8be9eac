package story

import (
	"context"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/ipmisim"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// Kind is a kind of BMC.
type Kind string

// The kinds of BMC.
const (
	IPMI    Kind = "ipmi"
	Redfish Kind = "redfish"
	// OpenIPMI is OpenIPMI's ipmi_sim, which must be installed. It is independent of nodefence and of its IPMI library.
	OpenIPMI Kind = "openipmi"
	// FenceAgent is ipmi_sim, queried through ClusterLabs' fence_ipmilan.
	FenceAgent Kind = "fenceagent"
	// VSphere is a virtual machine that a vCenter manages.
	VSphere Kind = "vsphere"
	// Libvirt is a QEMU machine that libvirtd manages. Both must be installed. A world can have only one.
	Libvirt Kind = "libvirt"
	// EC2 is a cloud instance. A world can have only one.
	EC2 Kind = "ec2"
)

// BMC is the interface through which scenarios control a machine's BMC.
type BMC interface {
	Kind() Kind
	// Address returns the BMC's address for the configuration.
	Address() string
	// Unreachable disconnects or reconnects the BMC.
	Unreachable(bool)
	// Driver returns the name of the driver for this BMC.
	Driver() string
	// AnswersForAnother sets whether the BMC responds with another machine's identity.
	AnswersForAnother(bool) error
	// PowerCycle simulates an operator's power cycle through the BMC.
	PowerCycle(off time.Duration) error
	Close() error
}

// The account of the simulated BMCs. It is not a secret.
const (
	userName = "admin"
	password = "adminpass"
)

// instanceID identifies the world's only cloud instance.
const instanceID = "i-0123456789abcdef0"

// MachineSpec describes a machine that a platform is to start.
type MachineSpec struct {
	Machine lab.Config
	// User and Password are the account that the platform must accept.
	User, Password string
	// InstanceID is the machine's name in a cloud.
	InstanceID string
	// Dir is a directory that is removed with the world.
	Dir string
}

// Platforms starts the machines of the kinds VSphere, Libvirt and EC2. Their simulators need large
// SDKs that would slow down the demo's build, so a program that uses these kinds must import
// test/internal/platforms, which fills this map.
var Platforms = map[Kind]func(context.Context, MachineSpec) (*lab.Machine, BMC, error){}

// addNode starts a machine with its kubelet and its BMC.
func (w *World) addNode(ctx context.Context, name string, kind Kind, zone string) (n *Node, err error) {
	n = &Node{Name: name, Zone: zone}
	machine := lab.Config{Name: name, UUID: lab.NewUUID(), Serial: "LAB-" + name, BootTime: w.Timing.Boot, Restore: lab.AlwaysOff, Running: true}
	if w.embedded != nil {
		machine.OS = w.embedded.NewKubelet()
	} else {
		network, err := w.Cluster.NewNetwork()
		if err != nil {
			return nil, err
		}
		n.os = &kubelet{cluster: w.Cluster, network: network, timing: w.Timing, zone: zone, port: w.kubeletPort}
		if kind == EC2 {
			n.os.providerID = "aws:///eu-west-1a/" + instanceID
		}
		machine.OS = n.os
	}
	if start := Platforms[kind]; start != nil {
		n.Machine, n.BMC, err = start(ctx, MachineSpec{Machine: machine, User: userName, Password: password, InstanceID: instanceID, Dir: w.Cluster.Dir})
		return n, err
	}
	m := lab.New(machine)
	n.Machine = m
	switch kind {
	case IPMI:
		var b *ipmibmc.BMC
		b, err = ipmibmc.Start(m, ipmibmc.Config{CycleOff: w.Timing.CycleOff})
		if err == nil {
			n.BMC = &ipmiBMC{BMC: b, machine: m}
		}
	case Redfish:
		var b *redfishbmc.BMC
		b, err = redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}, CycleOff: w.Timing.CycleOff})
		if err == nil {
			n.BMC = &redfishBMC{BMC: b, machine: m}
		}
	case OpenIPMI, FenceAgent:
		var b *ipmisim.Sim
		b, err = ipmisim.Start(ctx, m, ipmisim.Config{CycleOff: w.Timing.CycleOff})
		if err == nil {
			n.BMC = &openIPMI{Sim: b, machine: m, kind: kind}
		}
	case VSphere, Libvirt, EC2:
		err = fmt.Errorf("the kind %q needs an import of test/internal/platforms", kind)
	default:
		err = fmt.Errorf("no such kind of BMC: %q", kind)
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	return n, nil
}

type ipmiBMC struct {
	*ipmibmc.BMC
	machine *lab.Machine
}

func (b *ipmiBMC) Kind() Kind      { return IPMI }
func (b *ipmiBMC) Address() string { return b.Addr() }
func (b *ipmiBMC) Unreachable(on bool) {
	b.SetFaults(ipmibmc.Faults{Dead: on})
}
func (b *ipmiBMC) AnswersForAnother(on bool) error {
	b.SetFaults(ipmibmc.Faults{OtherMachine: on})
	return nil
}
func (b *ipmiBMC) Driver() string { return "ipmi" }
func (b *ipmiBMC) PowerCycle(off time.Duration) error {
	return b.machine.PowerCycle("an operator", off)
}

type redfishBMC struct {
	*redfishbmc.BMC
	machine *lab.Machine
}

func (b *redfishBMC) Kind() Kind      { return Redfish }
func (b *redfishBMC) Address() string { return b.URL() }
func (b *redfishBMC) Unreachable(on bool) {
	if on {
		b.Set(redfishbmc.HangForever)
		return
	}
	b.Clear()
}
func (b *redfishBMC) AnswersForAnother(on bool) error {
	b.Clear()
	if on {
		b.Set(redfishbmc.WrongMachine())
	}
	return nil
}
func (b *redfishBMC) Driver() string { return "redfish" }
func (b *redfishBMC) PowerCycle(off time.Duration) error {
	return b.machine.PowerCycle("an operator", off)
}

type openIPMI struct {
	*ipmisim.Sim
	machine *lab.Machine
	kind    Kind
}

func (b *openIPMI) Kind() Kind { return b.kind }
func (b *openIPMI) Driver() string {
	if b.kind == FenceAgent {
		return "fenceagent"
	}
	return "ipmi"
}
func (b *openIPMI) Address() string { return b.Addr() }
func (b *openIPMI) Unreachable(on bool) {
	signal := b.Continue
	if on {
		signal = b.Stop
	}
	_ = signal() // This fails only if the simulator has exited, which also makes it unreachable.
}
func (b *openIPMI) AnswersForAnother(bool) error {
	return failf("ipmi_sim reads its GUID at startup and cannot respond as another machine")
}
func (b *openIPMI) PowerCycle(off time.Duration) error {
	return b.machine.PowerCycle("an operator", off)
}
func (b *openIPMI) Close() error { b.Sim.Close(); return nil }
