package providers_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestExampleDriverConforms(t *testing.T) {
	lacks := map[providertest.Capability]string{}
	for _, c := range []providertest.Capability{
		providertest.Hangs, providertest.HangsLater, providertest.Closed, providertest.Garbage, providertest.Truncated, providertest.NoIdentity,
		providertest.Busy, providertest.RefusesWhenOff, providertest.Slow, providertest.PoweringOff, providertest.Suspended, providertest.Accounts,
		providertest.Privileges, providertest.TellsPermission, providertest.CountsLogIns, providertest.CountsSessions, providertest.CountsCommands,
		providertest.UUID, providertest.NoState,
	} {
		lacks[c] = "the example is a machine in memory, with only a serial number and two states"
	}
	d := newExampleDriver()
	providertest.Run(t, providertest.Harness{Lacks: lacks, Start: func(_ *testing.T, spec providertest.Spec) *providertest.Endpoint {
		address := "vm-" + spec.Serial
		machine := d.add(address, spec.Serial)
		states := map[fencing.PowerState]string{fencing.On: "running", fencing.Off: "stopped"}
		return &providertest.Endpoint{
			Driver: d, Machine: providers.Machine{Address: address}, Identity: fencing.Identity{Serial: spec.Serial},
			Set: func(p fencing.PowerState) { machine.state.Store(new(states[p])) },
			Get: func() fencing.PowerState {
				if *machine.state.Load() == states[fencing.On] {
					return fencing.On
				}
				return fencing.Off
			},
		}
	}})
}
