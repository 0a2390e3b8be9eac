//go:build integration

package platforms

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// TestGuest checks that the lab machine and the QEMU domain follow each other's power state.
func TestGuest(t *testing.T) {
	for _, name := range []string{"libvirtd", "qemu-system-x86_64"} {
		peers.Require(t, name)
	}
	machine := lab.Config{Name: "node-1", UUID: lab.NewUUID(), OS: lab.NoOS{}, Running: true}
	_, bmc, err := startGuest(t.Context(), story.MachineSpec{Machine: machine, User: "admin", Password: "adminpass"})
	if err != nil {
		t.Fatal(err)
	}
	g := bmc.(*guest)
	defer func() {
		g.machine.Close()
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	}()
	awaitPower := func(what string, power lab.Power) {
		t.Helper()
		for end := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
			state, _, err := g.host.State("node-1")
			if g.machine.Power() == power && err == nil && (state == libvirthost.ShutOff) == (power == lab.Off) {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%s: got power %v and domain state %d (error: %v), want both %v", what, g.machine.Power(), state, err, power)
			}
		}
	}
	awaitPower("initially", lab.On)
	for what, do := range map[string]struct{ off, on func() error }{
		"by the lab": {func() error { return g.machine.PowerLoss("test") }, func() error {
			if err := g.machine.PowerRestore("test"); err != nil {
				return err
			}
			return g.machine.PowerOn("test")
		}},
		"by libvirt": {func() error { return g.host.Do("node-1", libvirthost.Destroy) }, func() error { return g.host.Do("node-1", libvirthost.Create) }},
	} {
		if err := do.off(); err != nil {
			t.Fatal(err)
		}
		awaitPower("off "+what, lab.Off)
		if err := do.on(); err != nil {
			t.Fatal(err)
		}
		awaitPower("on "+what, lab.On)
	}
}
