//go:build integration

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

const uuidSection = "Accept a BMC that reports another UUID"

// These are the shell blocks of uuidSection, in order.
const (
	generateBlock = iota
	redfishUUIDBlock
	ipmiUUIDBlock
	checkUUIDsBlock
	deleteIdentityBlock
)

// TestReportedUUIDGuide takes IPMI servers whose BMCs have their own GUIDs from init's refusal to a failover, with the commands and
// the entry in docs/providers/README.md. A simulated machine has no local IPMI device, so ipmitool reaches its BMC over the network.
func TestReportedUUIDGuide(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ipmitool")
	ctx, w := worldFor(t, 20*time.Minute, story.Options{Timing: story.Shortened(), Nodes: map[string]story.Kind{"node-1": story.IPMI, "node-2": story.IPMI, "node-3": story.IPMI}})
	bmcs, addresses := map[string]*ipmibmc.BMC{}, map[string]string{}
	for name, n := range w.Nodes {
		bmc, err := ipmibmc.Start(n.Machine, ipmibmc.Config{GUID: ipmibmc.SupermicroGUID(byte(len(bmcs)))})
		must(t, err)
		t.Cleanup(func() { _ = bmc.Close() })
		bmcs[name], addresses[name] = bmc, "ipmi://"+bmc.Addr()
	}
	g := newUUIDGuide(t, w, addresses)

	refusal := g.run(ctx, t, "! nodefence init --inventory racks.csv --account bmc=bmc.yaml --out nodefence.yaml 2>&1")
	if !strings.Contains(unwrapped(refusal), uuidSection) {
		t.Fatalf("init's refusal does not name the section %q", uuidSection)
	}

	g.generate(ctx, t)
	for name, bmc := range bmcs {
		connected := fmt.Sprintf("ipmitool -I lanplus -C 17 -H %s -p %d -U admin -P adminpass", bmc.Host(), bmc.Port())
		printed := g.run(ctx, t, strings.Replace(g.block(t, uuidSection, ipmiUUIDBlock), "ipmitool", connected, 1))
		g.addUUIDs(ctx, t, name, submatch(t, `System GUID\s*: (\S+)`, printed))
	}
	g.step(ctx, t, uuidSection, checkUUIDsBlock)

	g.runAll(ctx, t, g.install[:1])
	defer g.controller(ctx, t)()
	g.runAll(ctx, t, g.install[1:])
	const showMachine = "kubectl get fencingmachine node-1"
	g.until(ctx, t, showMachine, "Observe", "True")
	g.step(ctx, t, uuidSection, deleteIdentityBlock)
	g.until(ctx, t, showMachine, "Observe", "True")

	g.write(t, "nodefence.yaml", strings.ReplaceAll(g.run(ctx, t, "cat nodefence.yaml"), "mode: Observe", "mode: Confirm"))
	g.runAll(ctx, t, g.install)
	g.run(ctx, t, "kubectl drain node-1 --ignore-daemonsets --delete-emptydir-data")
	m := w.Nodes["node-1"].Machine
	g.followDrill(ctx, t, "node-1", 0, "", map[string]func() error{
		"Now cut the power":        func() error { return m.ForceOff("the user") },
		"Now power the machine on": func() error { return m.PowerOn("the user") },
	})
	must(t, w.GroundTruth())
}

// TestReportedUUIDGuideForRedfish follows the same section with Redfish BMCs, until the controller accepts them. The UUIDs come only
// from what the commands print.
func TestReportedUUIDGuideForRedfish(t *testing.T) {
	t.Parallel()
	t.Run("from the workstation", func(t *testing.T) {
		t.Parallel()
		ctx, g := redfishUUIDGuide(t)
		g.addReportedUUIDs(ctx, t, g.runInTerminal(ctx, t, g.block(t, uuidSection, redfishUUIDBlock)+" || true", "yes\n"))
		g.step(ctx, t, uuidSection, checkUUIDsBlock)
		g.runAll(ctx, t, g.install[:1])
		defer g.controller(ctx, t)()
		g.runAll(ctx, t, g.install[1:])
	})
	t.Run("from the cluster", func(t *testing.T) {
		t.Parallel()
		ctx, g := redfishUUIDGuide(t)
		wait := slices.IndexFunc(g.install, func(command string) bool { return strings.Contains(command, " --cluster --wait ") })
		if wait < 1 {
			t.Fatalf("init printed no check after the installation: %q", g.install)
		}
		g.runAll(ctx, t, g.install[:1])
		defer g.controller(ctx, t)()
		g.runAll(ctx, t, g.install[1:wait])
		g.addReportedUUIDs(ctx, t, g.pod().run(ctx, t, "! bin/nodefence check"+g.podFlags(ctx, t)))
		g.runAll(ctx, t, slices.Concat(g.install[:1], g.install[wait:])) // The certificates are already pinned.
		g.pod().run(ctx, t, "bin/nodefence check"+g.podFlags(ctx, t))
	})
}

// redfishUUIDGuide starts three Redfish BMCs that report UUIDs of their own, and generates their configuration.
func redfishUUIDGuide(t *testing.T) (context.Context, *uuidGuide) {
	t.Helper()
	ctx, w := worldFor(t, 20*time.Minute, story.Options{Timing: story.Shortened(), Nodes: map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish}})
	addresses := map[string]string{}
	for name, n := range w.Nodes {
		bmc, err := redfishbmc.StartOne(n.Machine)
		must(t, err)
		t.Cleanup(func() { _ = bmc.Close() })
		bmc.Set(redfishbmc.SystemProperty("UUID", lab.NewUUID().String()))
		addresses[name] = bmc.Addr()
	}
	g := newUUIDGuide(t, w, addresses)
	g.generate(ctx, t)
	return ctx, g
}

// uuidGuide runs the steps of uuidSection that all BMCs share.
type uuidGuide struct {
	*guide
	nodes []string
	// entry is the section's sample entry.
	entry string
	// install holds the commands that init printed, and systemUUIDs the list that kubectl printed.
	install     []string
	systemUUIDs string
}

// newUUIDGuide writes the inventory with each node's address, and the account.
func newUUIDGuide(t *testing.T, w *story.World, addresses map[string]string) *uuidGuide {
	t.Helper()
	base, page := installationGuide(t, w.Cluster, "README.md")
	g := &uuidGuide{guide: base, entry: submatch(t, "(?s)## "+uuidSection+".*?```yaml\n(.*?)\n```", page)}
	inventory := "Hostname,BMC address\n"
	for name, address := range addresses {
		g.nodes = append(g.nodes, name)
		inventory += name + "," + address + "\n"
	}
	g.write(t, "racks.csv", inventory)
	g.write(t, "bmc.yaml", "username: admin\npassword: adminpass\n")
	return g
}

func (g *uuidGuide) generate(ctx context.Context, t *testing.T) {
	t.Helper()
	generate, listNodes, _ := strings.Cut(g.block(t, uuidSection, generateBlock), "\n")
	var printed struct{ Next []string }
	must(t, json.Unmarshal([]byte(g.run(ctx, t, generate+" -o json 2>init.log")), &printed))
	g.install, g.systemUUIDs = printed.Next, g.run(ctx, t, listNodes)
}

// addUUIDs adds the sample's keys that follow the address to the node's entry.
func (g *uuidGuide) addUUIDs(ctx context.Context, t *testing.T, node, reported string) {
	t.Helper()
	keys := strings.NewReplacer("NODE-UUID", submatch(t, node+` +(\S+)`, g.systemUUIDs), "BMC-UUID", reported).
		Replace(submatch(t, `address: [^,]+(, .*)\}`, g.entry))
	configuration := g.run(ctx, t, "cat nodefence.yaml")
	entry := submatch(t, "("+node+`: \{.*)\}`, configuration)
	g.write(t, "nodefence.yaml", strings.Replace(configuration, entry, entry+keys, 1))
}

// addReportedUUIDs takes each BMC's UUID from the messages about a different machine.
func (g *uuidGuide) addReportedUUIDs(ctx context.Context, t *testing.T, output string) {
	t.Helper()
	for _, node := range g.nodes {
		expected := submatch(t, node+` +(\S+)`, g.systemUUIDs)
		g.addUUIDs(ctx, t, node, submatch(t, `a different machine responds: UUID is "([^"]+)", but "`+expected+`" is expected`, unwrapped(output)))
	}
}

// runAll runs commands that init printed, accepts the certificates that they show, and mounts each configuration that they install.
func (g *uuidGuide) runAll(ctx context.Context, t *testing.T, commands []string) {
	t.Helper()
	for _, command := range commands {
		g.runInTerminal(ctx, t, strings.Replace(command, " IMAGE ", " example.com/nodefence:test ", 1), "yes\n")
		g.mount(ctx, t)
	}
}

// submatch returns the first group of the pattern's first match.
func submatch(t *testing.T, pattern, text string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("got no match for %s in:\n%s", pattern, text)
	}
	return found[1]
}
