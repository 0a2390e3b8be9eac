package libvirt_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	client "github.com/digitalocean/go-libvirt"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
)

// test/hypervisors confirms the states and reasons in these tests with real daemons.

// simulatedHost is a daemon that defines the domain node-1, behind its SSH server.
type simulatedHost struct {
	t      *testing.T
	daemon *libvirthost.Daemon
	ssh    *libvirthost.SSH
}

// simulateHost returns a host on which the domain is shut off (destroyed).
func simulateHost(t *testing.T) simulatedHost {
	t.Helper()
	d, err := libvirthost.Simulate(t.Context())
	check(t, err)
	t.Cleanup(d.Close)
	check(t, d.Define("node-1", nodeUUID))
	check(t, d.Do("node-1", libvirthost.Destroy))
	s, err := d.ServeSSH(account)
	check(t, err)
	t.Cleanup(s.Close)
	return simulatedHost{t, d, s}
}

// driverListing returns a driver that lists the hosts in its options.
func driverListing(t *testing.T, hosts ...simulatedHost) providers.Driver {
	t.Helper()
	var addresses []string
	for _, h := range hosts {
		addresses = append(addresses, machine(h.ssh).Address)
	}
	list, err := json.Marshal(addresses)
	check(t, err)
	return newDriver(t, fmt.Sprintf(`{"hosts": %s}`, list), providers.TLS{Insecure: true})
}

func (h simulatedHost) boot() {
	h.ssh.Change(nil)
	check(h.t, h.daemon.Do("node-1", libvirthost.Create))
}

// halt stops the domain, and makes the host report the reason until the domain runs again.
func (h simulatedHost) halt(reason client.DomainShutoffReason) {
	check(h.t, h.daemon.Do("node-1", libvirthost.Destroy))
	h.ssh.Change(func(procedure uint32, packet []byte) []byte {
		const stateOffset = 28
		if procedure == libvirthost.ProcGetState && binary.BigEndian.Uint32(packet[stateOffset:]) == libvirthost.ShutOff {
			return libvirthost.WithBody(packet, libvirthost.ShutOff, uint32(reason))
		}
		return packet
	})
}

func (h simulatedHost) runs() bool {
	state, _, err := h.daemon.State("node-1")
	check(h.t, err)
	return state != libvirthost.ShutOff
}

// TestDepartureOutlastsTheReason covers a provider that knows one host. A failed attempt to bring the domain back overwrites
// the reason "migrated".
func TestDepartureOutlastsTheReason(t *testing.T) {
	t.Parallel()
	h := simulateHost(t)
	d, m := driverListing(t), machine(h.ssh)
	expect := func(what string, power fencing.PowerState, kind fencing.FailureKind) {
		t.Helper()
		want(t, what, d.Read(t.Context(), m), power, kind, "")
	}
	h.halt(client.DomainShutoffFailed)
	expect("a return was cancelled", fencing.Unknown, fencing.Misconfigured)
	want(t, "a start failed on the only listed host", driverListing(t, h).Read(t.Context(), m), fencing.Off, 0, "failed")

	h.halt(client.DomainShutoffMigrated)
	expect("migrated", fencing.Unknown, fencing.NotFound)
	h.halt(client.DomainShutoffCrashed)
	expect("the incoming QEMU died", fencing.Unknown, fencing.NotFound)
	if err := d.PowerOn(t.Context(), m); err == nil || h.runs() {
		t.Errorf("power-on of a domain that runs elsewhere: got error %v and running: %t, want a refusal", err, h.runs())
	}

	h.boot()
	expect("back", fencing.On, 0)
	h.halt(client.DomainShutoffCrashed)
	expect("crashed after its return", fencing.Off, 0)

	h.boot()
	h.ssh.Change(state(uint32(client.DomainPaused), uint32(client.DomainPausedMigration)))
	expect("a migration is not confirmed", fencing.Suspended, 0)
	h.halt(client.DomainShutoffDestroyed)
	expect("the paused copy was destroyed", fencing.Unknown, fencing.NotFound)
}

// TestPowerOnChoosesTheLastHost covers a domain that is powered off on the second host, while the first still defines it.
func TestPowerOnChoosesTheLastHost(t *testing.T) {
	for name, c := range map[string]struct {
		former          client.DomainShutoffReason
		newLeader, want bool
	}{
		"the former host's daemon has restarted":     {client.DomainShutoffUnknown, false, true},
		"it was once destroyed on the former host":   {client.DomainShutoffDestroyed, false, true},
		"a new leader sees the migration":            {client.DomainShutoffMigrated, true, true},
		"a new leader cannot tell where it ran last": {client.DomainShutoffUnknown, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hosts := []simulatedHost{simulateHost(t), simulateHost(t)}
			d, m := driverListing(t, hosts...), machine(hosts[0].ssh)
			hosts[0].halt(c.former)
			hosts[1].boot()
			check(t, d.PowerOff(t.Context(), m))
			if c.newLeader {
				d = driverListing(t, hosts...)
			}
			err := d.PowerOn(t.Context(), m)
			got := []bool{hosts[0].runs(), hosts[1].runs()}
			if !slices.Equal(got, []bool{false, c.want}) || !c.want && providertest.KindOf(err) != fencing.Ambiguous {
				t.Errorf("got error %v and running: %v; want it started on the second host: %t, and otherwise Ambiguous", err, got, c.want)
			}
		})
	}
}
