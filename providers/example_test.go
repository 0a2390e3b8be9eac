package providers_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// exampleMachine is a machine in memory.
type exampleMachine struct {
	serial string
	state  atomic.Pointer[string]
}

// exampleDriver controls such machines. A real driver calls the vendor's API in query and in Send.
type exampleDriver struct {
	adapter  providers.Adapter
	machines map[string]*exampleMachine
}

func newExampleDriver() *exampleDriver {
	return &exampleDriver{
		adapter:  providers.Adapter{Provider: "lab", Driver: "example", Now: time.Now, Address: func(string) error { return nil }},
		machines: map[string]*exampleMachine{},
	}
}

func (d *exampleDriver) add(address, serial string) *exampleMachine {
	machine := &exampleMachine{serial: serial}
	machine.state.Store(new("running"))
	d.machines[address] = machine
	return machine
}

func (d *exampleDriver) query(ctx context.Context, address string) (providers.PowerReport, error) {
	machine, found := d.machines[address]
	if !found {
		return providers.PowerReport{}, providers.Problemf(fencing.NotFound, "no machine has this address")
	}
	report := providers.PowerReport{Identity: fencing.Identity{Serial: machine.serial}, AskedAt: d.adapter.Now()}
	state := *machine.state.Load()
	report.Raw = "state=" + state
	switch state {
	case "running":
		report.Power = fencing.On
	case "stopped":
		report.Power = fencing.Off
	default: // An unrecognised state is never Off.
		report.Doubt = fmt.Errorf("unknown state %q", state)
	}
	report.AnsweredAt = d.adapter.Now()
	return report, ctx.Err()
}

func (d *exampleDriver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return d.adapter.Read(ctx, m, func(ctx context.Context) (providers.PowerReport, error) { return d.query(ctx, m.Address) })
}

func (d *exampleDriver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", fencing.Off, "stopped")
}

func (d *exampleDriver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", fencing.On, "running")
}

// command uses Switch, which sends nothing unless the machine's identity is proved.
func (d *exampleDriver) command(ctx context.Context, m providers.Machine, op string, want fencing.PowerState, state string) error {
	send := func(context.Context) error {
		d.machines[m.Address].state.Store(&state)
		return nil
	}
	return d.adapter.Command(ctx, m, op, func(ctx context.Context) error {
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			report, err := d.query(ctx, m.Address)
			return providers.Target{Name: m.Address, Identity: report.Identity, Against: report.Doubt, Done: report.Power == want, Send: send}, err
		})
	})
}

// A driver powers off only the machine that the caller expects. Package providertest checks the rest of the contract.
func ExampleDriver() {
	d := newExampleDriver()
	d.add("vm-1", "9YJ4L62")

	var driver providers.Driver = d
	ctx := context.Background()
	for _, serial := range []string{"7KQ2M81", "9YJ4L62"} {
		m := providers.Machine{Node: "node-1", Address: "vm-1", Expected: fencing.Expectation{Identity: fencing.Identity{Serial: serial}}}
		err := driver.PowerOff(ctx, m)
		fmt.Printf("expecting %s: accepted %t, power %s\n", serial, err == nil, driver.Read(ctx, m).Power)
	}
	// Output:
	// expecting 7KQ2M81: accepted false, power On
	// expecting 9YJ4L62: accepted true, power Off
}
