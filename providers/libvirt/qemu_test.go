//go:build integration

package libvirt_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/peers"
)

// TestQEMU controls a real QEMU machine that runs with software emulation.
func TestQEMU(t *testing.T) {
	qemu := peers.Require(t, "qemu-system-x86_64")
	d, err := libvirthost.StartQEMU(t.Context(), peers.Require(t, "libvirtd"))
	check(t, err)
	t.Cleanup(d.Close)
	check(t, d.DefineQEMU("node-1", nodeUUID, qemu))
	s, err := d.ServeSSH(account)
	check(t, err)
	t.Cleanup(s.Close)
	driver, m := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{}), machine(s)
	m.Address = "qemu+ssh://" + s.Addr() + "/session"

	want(t, "running", driver.Read(t.Context(), m), fencing.On, 0, "running")
	// options.plainQEMU relies on the QEMU process surviving a reset.
	before, err := d.PID("node-1")
	check(t, err)
	check(t, d.Do("node-1", libvirthost.Reset))
	for range 5 {
		want(t, "reset", driver.Read(t.Context(), m), fencing.On, 0, "running")
	}
	after, err := d.PID("node-1")
	if err != nil || after != before {
		t.Errorf("got PID %d before the reset and %d after it, want no change; error: %v", before, after, err)
	}
	check(t, d.Do("node-1", libvirthost.Suspend))
	want(t, "paused", driver.Read(t.Context(), m), fencing.Suspended, 0, "paused")
	check(t, d.Do("node-1", libvirthost.Resume))
	for range 2 {
		if err := driver.PowerOff(t.Context(), m); err != nil {
			t.Errorf("power off: %v", err)
		}
		want(t, "powered off", driver.Read(t.Context(), m), fencing.Off, 0, "destroyed")
	}
	if err := driver.PowerOn(t.Context(), m); err != nil {
		t.Errorf("power on: %v", err)
	}
	r := driver.Read(t.Context(), m)
	want(t, "powered on", r, fencing.On, 0, "running")
	if r.Identity.UUID != nodeUUID {
		t.Errorf("got identity %+v, want UUID %s", r.Identity, nodeUUID)
	}
	check(t, d.Kill("node-1"))
	want(t, "QEMU killed", driver.Read(t.Context(), m), fencing.Off, 0, "crashed")
	check(t, d.Do("node-1", libvirthost.Create))
	check(t, d.Do("node-1", libvirthost.ManagedSave))
	want(t, "saved", driver.Read(t.Context(), m), fencing.Suspended, 0, "saved")
}
