package providers_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// exampleDriver controls one machine in memory. A real driver calls the vendor's API in query and in Send.
type exampleDriver struct {
	adapter providers.Adapter
	state   atomic.Value
}

func (d *exampleDriver) query(context.Context) (providers.PowerReport, error) {
	said := providers.PowerReport{Identity: fencing.Identity{Serial: "9YJ4L62"}, AskedAt: d.adapter.Now()}
	switch state := d.state.Load(); state {
	case "running":
		said.Power = fencing.On
	case "stopped":
		said.Power = fencing.Off
	default: // An unrecognised state is never Off.
		said.Doubt = fmt.Errorf("unknown state %q", state)
	}
	said.AnsweredAt = d.adapter.Now()
	return said, nil
}

func (d *exampleDriver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return d.adapter.Read(ctx, m, d.query)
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
		d.state.Store(state)
		return nil
	}
	return d.adapter.Command(ctx, m, op, func(ctx context.Context) error {
		return providers.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			said, err := d.query(ctx)
			return providers.Target{Name: m.Address, Identity: said.Identity, Against: said.Doubt, Done: said.Power == want, Send: send}, err
		})
	})
}

// A driver powers off only the machine that the caller expects. Package providertest checks the rest of the contract.
func ExampleDriver() {
	d := &exampleDriver{adapter: providers.Adapter{Provider: "lab", Driver: "example", Now: time.Now, Address: func(string) error { return nil }}}
	d.state.Store("running")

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
