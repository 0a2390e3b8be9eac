//go:build integration

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// TestReportedUUIDGuide takes IPMI servers whose BMCs have their own GUIDs from init's refusal to a failover, with the commands and
// the entry in docs/providers/README.md. A simulated machine has no local IPMI device, so ipmitool reaches its BMC over the network.
func TestReportedUUIDGuide(t *testing.T) {
	t.Parallel()
	const section = "Accept a BMC that reports another UUID"
	peers.Require(t, "ipmitool")
	ctx, w := worldFor(t, 20*time.Minute, story.Options{Timing: story.Shortened(), Nodes: map[string]story.Kind{"node-1": story.IPMI, "node-2": story.IPMI, "node-3": story.IPMI}})
	g, page := installationGuide(t, w.Cluster, "README.md")
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(g.dir, name), []byte(text), 0o600)) }
	find := func(pattern, text string) string {
		t.Helper()
		found := regexp.MustCompile(pattern).FindStringSubmatch(text)
		if found == nil {
			t.Fatalf("got no match for %s in:\n%s", pattern, text)
		}
		return found[1]
	}
	bmcs, inventory := map[string]*ipmibmc.BMC{}, "Hostname,BMC address\n"
	for name, n := range w.Nodes {
		bmc, err := ipmibmc.Start(n.Machine, ipmibmc.Config{GUID: ipmibmc.SupermicroGUID(byte(len(bmcs)))})
		must(t, err)
		t.Cleanup(func() { _ = bmc.Close() })
		bmcs[name] = bmc
		inventory += name + ",ipmi://" + bmc.Addr() + "\n"
	}
	write("racks.csv", inventory)
	write("bmc.yaml", "username: admin\npassword: adminpass\n")

	refusal := g.run(ctx, t, "! nodefence init --inventory racks.csv --account bmc=bmc.yaml --out nodefence.yaml 2>&1")
	if !strings.Contains(strings.Join(strings.Fields(refusal), " "), section) {
		t.Fatalf("init's refusal does not name the section %q", section)
	}

	generate, listNodes, _ := strings.Cut(g.block(t, section, 0), "\n")
	var printed struct{ Next []string }
	must(t, json.Unmarshal([]byte(g.run(ctx, t, generate+" -o json 2>init.log")), &printed))
	systemUUIDs, configuration := g.run(ctx, t, listNodes), g.run(ctx, t, "cat nodefence.yaml")
	sample := find("(?s)## "+section+".*?```yaml\n(.*?)\n```", page)
	for name, bmc := range bmcs {
		connected := fmt.Sprintf("ipmitool -I lanplus -C 17 -H %s -p %d -U admin -P adminpass", bmc.Host(), bmc.Port())
		guid := find(`System GUID\s*: (\S+)`, g.run(ctx, t, strings.Replace(g.block(t, section, 1), "ipmitool", connected, 1)))
		entry := strings.NewReplacer("node-1", name, "192.0.2.1", bmc.Addr(), "NODE-UUID", find(name+` +(\S+)`, systemUUIDs), "BMC-UUID", guid).Replace(sample)
		configuration = strings.Replace(configuration, find("("+name+`: \{.*\})`, configuration), entry, 1)
	}
	write("nodefence.yaml", configuration)
	g.step(ctx, t, section, 2)

	install := func() {
		for _, command := range printed.Next {
			g.run(ctx, t, strings.Replace(command, " IMAGE ", " example.com/nodefence:test ", 1))
		}
	}
	install()
	defer g.controller(ctx, t)()
	const showMachine = "kubectl get fencingmachine node-1"
	g.until(ctx, t, showMachine, "Observe", "True")
	g.step(ctx, t, section, 3)
	g.until(ctx, t, showMachine, "Observe", "True")

	write("nodefence.yaml", strings.ReplaceAll(configuration, "mode: Observe", "mode: Confirm"))
	install()
	g.mount(ctx, t)
	g.run(ctx, t, "kubectl drain node-1 --ignore-daemonsets --delete-emptydir-data")
	m := w.Nodes["node-1"].Machine
	g.followDrill(ctx, t, "node-1", 0, "", map[string]func() error{
		"Now cut the power":        func() error { return m.ForceOff("the user") },
		"Now power the machine on": func() error { return m.PowerOn("the user") },
	})
	must(t, w.GroundTruth())
}
