package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
)

// recordsUntrusted stores a FencingMachine as the controller does for a certificate that it has rejected.
func (r *room) recordsUntrusted(node, address, fingerprint string) {
	m := v1alpha1.FencingMachine{ObjectMeta: metav1.ObjectMeta{Name: node}}
	m.Status.Conditions = []metav1.Condition{{Type: "Fenceable", Status: metav1.ConditionFalse, Reason: "Untrusted"}}
	m.Status.Providers = []v1alpha1.MachineProvider{{Provider: "redfish", Address: address, UntrustedCertificate: &v1alpha1.MachineCertificate{Fingerprint: fingerprint}}}
	r.api.Set(fencingAPI+"fencingmachines", clitest.List("nodefence.io/v1alpha1", "FencingMachine", m))
}

func TestNoPasswordIsSentBeforeACertificateIsPinned(t *testing.T) {
	r := newRoom(t)
	bmc := r.redfish(r.node("node-1"))
	values := filepath.Join(t.TempDir(), "values.yaml")
	expect := func(status int, want string, args ...string) string {
		t.Helper()
		out, errs, err := run(t, append(args, "--kubeconfig", r.kubeconfig)...)
		if clitest.ExitStatus(err) != status || !strings.Contains(strings.Join(strings.Fields(out+errs), " "), want) {
			t.Fatalf("%q: got error %v, want status %d and %q:\n%s%s", args, err, status, want, out, errs)
		}
		return out
	}
	inventory := clitest.File(t, "racks.csv", "Hostname,BMC address\nnode-1,"+bmc.Addr()+"\n")
	expect(0, "helm upgrade --install", "init", "--inventory", inventory, "--unverified", "--helm", "--image", "example.com:5000/nodefence:1.10", "--out", values)
	check := []string{"check", values, "--account", r.account("bmc")}
	pin := []string{"pin", "--config", values, "--from-cluster", "--write"}

	r.recordsUntrusted("node-1", "127.0.0.2", bmc.Fingerprint())
	expect(cli.ExitFindings, "has not checked this address yet; run nodefence status", pin...)
	expect(cli.ExitFindings, "if it takes longer, run nodefence status", append(pin, "--wait=1s")...)
	r.recordsUntrusted("node-1", bmc.Addr(), bmc.Fingerprint())
	shown := expect(cli.ExitFindings, bmc.Fingerprint(), pin...)
	expect(cli.ExitFindings, "not accepted", append(pin, "--accept", clitest.File(t, "other.txt", strings.Repeat("ab", 32)))...)
	expect(cli.ExitFindings, "Untrusted", check...)
	if got := len(bmc.Requests()); got != 0 {
		t.Errorf("the BMC got %d requests, want 0", got)
	}

	expect(0, "Pinned", append(pin, "--accept", clitest.File(t, "accepted.txt", shown))...)
	expect(0, "no new certificate", pin...)
	expect(0, "Proved", check...)
	expect(0, "nothing has changed", "init", "--config", values, "--account", r.account("bmc"))
	r.recordsUntrusted("node-1", bmc.Addr(), strings.Repeat("ab", 32))
	expect(cli.ExitFindings, "DIFFERENT", pin...)
}

func TestUnverifiedInitDoesNotGuessBetweenAddresses(t *testing.T) {
	r := newRoom(t)
	for _, name := range []string{"plain.example.com", "old", "twice", "shared-1", "shared-2", "virtual"} {
		r.node(name)
	}
	out, errs, err := r.init("--unverified", "--inventory", clitest.File(t, "racks.csv", `Hostname,BMC address,Protocol
plain,127.0.0.1,
old,127.0.0.2,IPMI
twice,127.0.0.3,
twice,127.0.0.4,
shared-1,127.0.0.5,
shared-2,127.0.0.5,
vcenter,127.0.0.6,vSphere
`))
	if clitest.ExitStatus(err) != cli.ExitFindings {
		t.Fatalf("got error %v, want findings:\n%s", err, errs)
	}
	want := "plain.example.com: redfish at 127.0.0.1\nold: ipmi at 127.0.0.2\n"
	for _, name := range []string{"twice", "shared-1", "shared-2"} {
		want += fmt.Sprintf("%s: redfish: node %[1]s: groups[1].machine.nodes: has no entry for this node, although group redfish selects it\n", name)
	}
	want += "virtual: vsphere at 127.0.0.6\n"
	if got := r.addresses(r.parsed(out)); got != want || strings.Count(out, "requireFingerprint: true") != 2 {
		t.Errorf("got\n%swant\n%sand two providers that require fingerprints, in\n%s", got, want, out)
	}
}
