package vsphere_test

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/vsphere"
	"github.com/nodefence/nodefence/test/lab/vcenter"
)

// TestRegisteredElsewhere covers a machine that vSphere HA has moved from the unreachable host-1 to another host,
// where it is powered off.
func TestRegisteredElsewhere(t *testing.T) {
	s, machines := startVCenter(t)
	m, d := machines[0], driverFor(t, s, "1m")
	var second *types.ManagedObjectReference
	s.Change(m, func(vm *mo.VirtualMachine) {
		second = vm.Runtime.Host
		first := s.Host("host-1", "connected")
		vm.Runtime.Host = &first
	})
	want(t, "while the Node is healthy", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "host-1")
	s.Lose(m, true) // The copy on host-1 keeps running.
	s.Host("host-1", "notResponding")
	want(t, "a lost host", d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Unreachable, "notResponding")
	s.Change(m, func(vm *mo.VirtualMachine) {
		vm.Runtime.Host, vm.Runtime.PowerState = second, types.VirtualMachinePowerStatePoweredOff
	})
	want(t, "registered elsewhere", d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Unreachable, "may still be running on the unreachable host host-1")
	want(t, "the same, after a restart of nodefence", driverFor(t, s, "1m").Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Unreachable, "may still be running on the unreachable host host-1")
	if err := d.PowerOff(t.Context(), node(s, uuid)); providertest.KindOf(err) != fencing.Unreachable || s.Count("PowerOffVM_Task") != 0 {
		t.Errorf("PowerOff() = %v, want Unreachable with no command sent", err)
	}
	clean := func(how *bool) { s.Change(m, func(vm *mo.VirtualMachine) { vm.Runtime.CleanPowerOff = how }) }
	yes, no := true, false
	clean(&no)
	want(t, "not powered off cleanly", d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Unreachable, "host-1")
	clean(&yes)
	want(t, "powered off by a command", d.Read(t.Context(), node(s, uuid)), fencing.Off, fencing.NoFailure, "")
	clean(nil)
	s.Host("host-1", "connected")
	want(t, "the old host has reconnected", d.Read(t.Context(), node(s, uuid)), fencing.Off, fencing.NoFailure, "")
}

// TestUnrelatedHostIsLost checks that a machine that stops on its own host reads Off, even if another host is
// unreachable.
func TestUnrelatedHostIsLost(t *testing.T) {
	s, machines := startVCenter(t)
	d := driverFor(t, s, "1m")
	want(t, "on", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
	s.Host("host-9", "notResponding")
	_ = machines[0].ForceOff("test")
	want(t, "off", d.Read(t.Context(), node(s, uuid)), fencing.Off, fencing.NoFailure, "")
}

// TestRegisteredBackDuringAGap covers a machine that is found powered off on its last known host. Unless readings came without
// a gap, it may have migrated to the lost host and been registered back by vSphere HA.
func TestRegisteredBackDuringAGap(t *testing.T) {
	for interval, wantOff := range map[time.Duration]bool{30 * time.Second: true, 15 * time.Minute: false} {
		s, machines := startVCenter(t)
		var ahead atomic.Int64
		d, err := vsphere.New(providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}, Now: func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.(io.Closer).Close() })
		want(t, "on", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "")
		s.Host("host-9", "notResponding")
		_ = machines[0].ForceOff("test")
		for range 3 {
			ahead.Add(int64(interval))
			if r := d.Read(t.Context(), node(s, uuid)); r.SaysOff() != wantOff || r.Failure.HostLost == wantOff {
				t.Errorf("a reading every %s: got %s (%s), want Off: %t, and otherwise the lost host", interval, r.Power, r.Failure.Message, wantOff)
			}
		}
	}
}

// TestFailover covers a machine that vSphere HA is about to start on another host.
func TestFailover(t *testing.T) {
	s, machines := startVCenter(t)
	_ = machines[0].ForceOff("test")
	yes := true
	s.Change(machines[0], func(vm *mo.VirtualMachine) { vm.Runtime.VmFailoverInProgress = &yes })
	want(t, "in the middle of a failover", driverFor(t, s, "1m").Read(t.Context(), node(s, uuid)), fencing.PoweringOn, fencing.NoFailure, "")

	// vCenter before 7.0.2 does not know the property, and rejects the whole request.
	s.Intercept(func(w http.ResponseWriter, r *http.Request, c vcenter.Call) bool {
		if !strings.Contains(string(c.Body), "vmFailoverInProgress") {
			return false
		}
		return respondWith(http.StatusInternalServerError, `<soapenv:Envelope xmlns:soapenv="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"><soapenv:Body>`+
			`<soapenv:Fault><faultcode>ServerFaultCode</faultcode><faultstring></faultstring><detail><InvalidPropertyFault xmlns="urn:vim25" xsi:type="InvalidProperty">`+
			`<name>runtime.vmFailoverInProgress</name></InvalidPropertyFault></detail></soapenv:Fault></soapenv:Body></soapenv:Envelope>`)(w, r, c)
	})
	d, before := driverFor(t, s, "1m"), s.Count("RetrievePropertiesEx")
	for range 3 {
		want(t, "an older vCenter", d.Read(t.Context(), node(s, uuid)), fencing.Off, fencing.NoFailure, "")
	}
	if n := s.Count("RetrievePropertiesEx") - before; n != 4 {
		t.Errorf("got %d requests for 3 readings, want 4, of which only the first has the unsupported property", n)
	}
}

// TestWithoutAHost checks that only a machine that is off may lack a host.
func TestWithoutAHost(t *testing.T) {
	s, machines := startVCenter(t)
	s.Change(machines[0], func(vm *mo.VirtualMachine) { vm.Runtime.Host = nil })
	d := driverFor(t, s, "1m")
	want(t, "on", d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Failed, "lists no host")
	_ = machines[0].ForceOff("test")
	want(t, "off", d.Read(t.Context(), node(s, uuid)), fencing.Off, fencing.NoFailure, "no host")
}

// TestReplica checks that the instance UUID distinguishes a machine from a replica with the same BIOS UUID.
func TestReplica(t *testing.T) {
	const original, replica = "500e0000-0000-4000-8000-000000000001", "500e0000-0000-4000-8000-000000000002"
	s, machines := startVCenter(t, uuid)
	for i, id := range []string{original, replica} {
		s.Change(machines[i], func(vm *mo.VirtualMachine) { vm.Config.InstanceUuid = id })
	}
	d := driverFor(t, s, "1m")
	named := func(id string) providers.Machine {
		m := node(s, uuid)
		m.System = id
		return m
	}
	_ = machines[1].ForceOff("test")
	want(t, "by the BIOS UUID", d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Ambiguous, "instance UUID")
	r := d.Read(t.Context(), named(original))
	want(t, "the original", r, fencing.On, fencing.NoFailure, "")
	if match, why := node(s, uuid).Expected.Match(r.Identity); match != fencing.IdentityProved {
		t.Errorf("got %s (%s), want a proved identity", match, why)
	}
	want(t, "the replica, while the original runs", d.Read(t.Context(), named(replica)), fencing.Unknown, fencing.Ambiguous, "node-1")
	if err := d.PowerOff(t.Context(), named(original)); err != nil {
		t.Error(err)
	}
	want(t, "both are off", d.Read(t.Context(), named(original)), fencing.Off, fencing.NoFailure, "")
	_ = machines[1].PowerOn("a failover")
	want(t, "the replica has taken over", d.Read(t.Context(), named(original)), fencing.Unknown, fencing.Ambiguous, "node-2")
}

func TestUnregisteredFromALostHost(t *testing.T) {
	s, machines := startVCenter(t)
	d := driverFor(t, s, "1m")
	host := s.Host("host-1", "connected")
	s.Change(machines[0], func(vm *mo.VirtualMachine) { vm.Runtime.Host = &host })
	want(t, "on", d.Read(t.Context(), node(s, uuid)), fencing.On, fencing.NoFailure, "host-1")
	s.Host("host-1", "notResponding")
	s.Delete(machines[0])
	want(t, "removed from the inventory", d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.Unreachable, "host-1")
	s.Host("host-1", "connected")
	want(t, "the host is back without it", d.Read(t.Context(), node(s, uuid)), fencing.Unknown, fencing.NotFound, "")
}
