package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// expect runs a command, and returns its standard output and all of its output as one line.
func (r *room) expect(status int, args ...string) (out, all string) {
	r.t.Helper()
	out, errs, err := run(r.t, append(args, "--kubeconfig", r.kubeconfig)...)
	if clitest.ExitStatus(err) != status {
		r.t.Fatalf("%q: got error %v, want status %d:\n%s%s", args, err, status, out, errs)
	}
	return out, strings.Join(strings.Fields(out+errs), " ")
}

// unverified returns the path of the configuration that init --unverified writes for the rows of a table.
func (r *room) unverified(rows string) string {
	r.t.Helper()
	file := filepath.Join(r.t.TempDir(), "nodefence.yaml")
	r.expect(0, "init", "--unverified", "--inventory", clitest.File(r.t, "racks.csv", "Hostname,BMC address,Protocol\n"+rows), "--out", file)
	return file
}

func TestInitSkipsTheNodesOwnAddresses(t *testing.T) {
	r := newRoom(t)
	r.node("node-1")
	r.nodes[0].Status.Addresses = []corev1.NodeAddress{{Address: "127.0.0.2"}, {Address: "2001:db8::1"}, {Address: "node-1.example.com"}}
	for _, own := range []string{"127.0.0.2", "https://127.0.0.2/", "ipmi://127.0.0.2", "2001:DB8:0::1", "Node-1.example.com."} {
		rows := "Hostname,BMC address\nnode-1," + own + "\n"
		if _, got := r.expect(cli.ExitFindings, "init", "--unverified", "--inventory", clitest.File(t, "list", rows)); !strings.Contains(got, "own address") {
			t.Errorf("%s: got %q, want it skipped as the Node's own address", own, got)
		}
		out, _ := r.expect(0, "init", "--unverified", "--inventory", clitest.File(t, "list", rows+"node-1,127.0.0.3\n"))
		if got, want := r.addresses(r.parsed(out)), "node-1: redfish at 127.0.0.3\n"; got != want {
			t.Errorf("%s beside the BMC: got %q, want %q", own, got, want)
		}
	}
}

// An emulator has its node's address, and a port.
func TestSharedAddressGetsAWarning(t *testing.T) {
	r := newRoom(t)
	bmc := r.redfish(r.node("node-1"))
	for address, warned := range map[string]bool{"127.0.0.1": true, "127.0.0.2": false} {
		r.nodes[0].Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address}}
		out, errs, err := r.init("--inventory", clitest.File(t, "list", bmc.Addr()), "--account", r.account("bmc"))
		if err != nil || strings.Contains(errs, "own address") != warned {
			t.Fatalf("a node at %s: got error %v, want none, and a warning: %t\n%s", address, err, warned, errs)
		}
		for _, command := range []string{"check", "init"} {
			if _, got := r.expect(0, command, "--config", clitest.File(t, "nodefence.yaml", out), "--account", r.account("bmc")); strings.Contains(got, "own address") != warned {
				t.Errorf("%s for a node at %s: got %q, want a warning: %t", command, address, got, warned)
			}
		}
	}
}

func TestPinAcceptsItsOwnOutput(t *testing.T) {
	for _, format := range []string{"text", "json", "yaml"} {
		r := newRoom(t)
		file := r.unverified("node-1," + r.redfish(r.node("node-1")).Addr() + "\nnode-2," + r.vcenter(r.node("node-2")).Addr() + ",vSphere\n")
		check := []string{"check", file, "--account", r.account("bmc")}
		if _, got := r.expect(cli.ExitFindings, check...); !strings.Contains(got, "run: nodefence pin --config "+file+" --from-cluster --write") {
			t.Errorf("got %q, want a pin command with the file's path", got)
		}
		if _, got := r.expect(cli.ExitFindings, "pin", "--config", r.unverified("node-1,127.0.0.1:1\nnode-2,127.0.0.1:2\n"), "--write"); !strings.Contains(got, "Nothing was pinned") {
			t.Errorf("got %q, want it to end with a failure", got)
		}
		shown, _ := r.expect(0, "pin", "--config", file, "-o", format)
		r.expect(0, "pin", "--config", file, "--write", "--accept", clitest.File(t, "accepted.txt", shown))
		r.expect(0, check...)
	}
}

// TestAdvisedOptionsWork adds the options that check advises to the result of init --unverified.
func TestAdvisedOptionsWork(t *testing.T) {
	for name, start := range map[string]func(*redfishbmc.BMC) string{
		"sessions that do not work": func(b *redfishbmc.BMC) string {
			address, _ := firmwareFront(t, b, nil, false)
			return address
		},
		"a chassis that is always on": func(b *redfishbmc.BMC) string {
			b.Set(redfishbmc.SystemProperty("Manufacturer", "Sushy Emulator"))
			return b.Addr()
		},
	} {
		r := newRoom(t)
		file := r.unverified("node-1," + start(r.redfish(r.node("node-1"))) + "\n")
		shown, _ := r.expect(0, "pin", "--config", file)
		r.expect(0, "pin", "--config", file, "--write", "--accept", clitest.File(t, "accepted.txt", shown))
		_, got := r.expect(cli.ExitFindings, "check", file, "--account", r.account("bmc"))
		options := regexp.MustCompile(`options: \{.*?\}`).FindString(got)
		text, err := os.ReadFile(file)
		if err != nil || options == "" || strings.Contains(got, "username and password") {
			t.Fatalf("%s: got %q and error %v, want options to add, and no doubt about the password", name, got, err)
		}
		edited := strings.Replace(string(text), "  driver: redfish\n", "  driver: redfish\n  "+options+"\n", 1)
		r.expect(0, "check", clitest.File(t, "nodefence.yaml", edited), "--account", r.account("bmc"))
	}
}

func TestInitAndCheckAdviseAWatchdog(t *testing.T) {
	const link, cost = "docs/providers/watchdog.md", "every kernel update"
	r := newRoom(t)
	var list string
	var guests []*lab.Machine
	for _, name := range []string{"1", "2", "3"} {
		list += "server-" + name + "," + r.redfish(r.node("server-"+name, "pool", "servers")).Addr() + ",\n"
		guests = append(guests, r.node("guest-"+name, "pool", "guests"))
	}
	list += "vcenter," + r.vcenter(guests...).Addr() + ",vSphere\n"
	text, errs, err := r.init("--inventory", clitest.File(t, "list", "Hostname,BMC address,Protocol\n"+list), "--account", r.account("bmc"))
	if err != nil || strings.Count(text, link) != 1 || !strings.Contains(text, "kernel") || len(r.parsed(text).Providers) != 2 {
		t.Fatalf("got error %v, want the advice in one comment, and no watchdog provider\n%s%s", err, text, errs)
	}
	_, got := r.expect(0, "check", clitest.File(t, "nodefence.yaml", text), "--account", r.account("bmc"))
	if strings.Count(got, link) != 1 || !strings.Contains(got, "note: group redfish: A failover") || !strings.Contains(got, cost) {
		t.Errorf("got %q, want one note with the costs, for the group redfish", got)
	}

	// No watchdog is tested yet, but the BMCs still prove a power loss.
	t.Setenv("KUBECONFIG", r.kubeconfig)
	r.api.Set("/apis/coordination.k8s.io/v1/namespaces/"+protocol.Namespace+"/leases", clitest.List[coordinationv1.Lease]("coordination.k8s.io/v1", "Lease"))
	provider := regexp.MustCompile(`# (- \{name: watchdog.*\n)`).FindStringSubmatch(text)[1]
	followed := strings.NewReplacer("\nproviders:\n", "\nproviders:\n"+provider, "# also:", "also:").Replace(text)
	if _, got = r.expect(0, "check", clitest.File(t, "nodefence.yaml", followed), "--account", r.account("bmc")); strings.Contains(got, "note: group") || !strings.Contains(got, "NotCovered") {
		t.Errorf("with the watchdog: got %q, want NotCovered and no note", got)
	}
}
