//go:build integration

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/onboard"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/peers"
)

// TestInitLibvirt runs against two real libvirt daemons with QEMU. Both define the first machine.
func TestInitLibvirt(t *testing.T) {
	r := newRoom(t)
	qemu := peers.Require(t, "qemu-system-x86_64")
	define := func(d *libvirthost.Daemon, name, uuid string) {
		r.must(d.DefineQEMU(name, uuid, qemu))
		t.Cleanup(func() { r.must(d.Do(name, libvirthost.Destroy)) }) // QEMU would outlive its daemon
	}
	var daemons []*libvirthost.Daemon
	var sshServers []*libvirthost.SSH
	list := "name,hypervisor\n"
	first := r.node("node-0")
	for i := range 2 {
		d, err := libvirthost.StartQEMU(t.Context(), peers.Require(t, "libvirtd"))
		r.must(err)
		t.Cleanup(d.Close)
		define(d, "first", first.UUID().String())
		s, err := d.ServeSSH(libvirthost.Account{Name: "admin", Password: "adminpass"})
		r.must(err)
		t.Cleanup(s.Close)
		daemons = append(daemons, d)
		sshServers = append(sshServers, s)
		list += fmt.Sprintf("kvm-%d,qemu+ssh://admin@%s/session\n", i, s.Addr())
	}
	define(daemons[0], "second", r.node("node-1").UUID().String())
	account := r.account("kvm")
	args := []string{"--inventory", clitest.File(t, "list.csv", list), "--account", account}

	shown, errs, _ := run(t, append([]string{"init", "--kubeconfig", r.kubeconfig}, args...)...)
	keys := onboard.HostKeyIn.FindAllString(shown, -1)
	if len(keys) != 2 || sshServers[0].LogIns() != 0 {
		t.Fatalf("before the keys are accepted: got the output below, want two host keys and no login\n%s%s", shown, errs)
	}
	out, errs, _ := r.init(slices.Concat(args, []string{"--accept", clitest.File(t, "keys", "256 "+keys[0]+" root@kvm-0 (ED25519)\n")})...)
	if sshServers[1].LogIns() != 0 || !strings.Contains(out, "CHANGE THIS") || !strings.Contains(out, sshServers[1].Addr()) || strings.Contains(out, keys[1]) {
		t.Errorf("with one key accepted: got the output below, want a placeholder for the other host and no login there\n%s%s", out, errs)
	}
	_, errs, err := r.init(args...)
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, "Nodes without a machine (1)") || !strings.Contains(errs, "clone") {
		t.Errorf("a machine that runs twice: got error %v, want a finding about a clone\n%s", err, errs)
	}

	r.must(daemons[1].Do("first", libvirthost.Destroy))
	written, errs, err := r.init(args...)
	t.Logf("%s%s%s", shown, errs, written)
	r.must(err)
	if hold := r.parsed(written).Groups[0].Policy().Hold; hold != 10*time.Second || strings.Contains(errs, "Addresses that match no node") {
		t.Errorf("got proof.hold %s, want 10s and no unmatched address\n%s", hold, errs)
	}
	r.must(daemons[0].Do("first", libvirthost.Destroy))
	r.must(daemons[1].Do("first", libvirthost.Create))
	r.fenceable(written, account)
	for text, want := range map[string]string{written: "nothing has changed", strings.Replace(written, keys[1], keys[0], 1): "Certificate"} {
		out, errs, _ = r.init("--config", clitest.File(t, "nodefence.yaml", text), "--account", account)
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s%s", want, out, errs)
		}
	}

	r.nodes[1].Spec.ProviderID = "ovirt://second"
	written, _, _ = r.init(args...)
	if r.parsed(written).Groups[0].Policy().Hold != 30*time.Second || strings.Contains(written, "plainQEMU") {
		t.Errorf("under oVirt: got the configuration below, want proof.hold 30s without plainQEMU\n%s", written)
	}
}
