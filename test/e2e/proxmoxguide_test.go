//go:build integration

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

// TestProxmoxGuide runs the commands in docs/providers/proxmox.md on a real control plane, with three mock Proxmox VE
// hosts on loopback. It changes the mock instead of running pveum and qm. Finally, every host renews its certificate.
func TestProxmoxGuide(t *testing.T) {
	t.Parallel()
	ctx, c := bareCluster(t, 15*time.Minute, controlplane.Options{NodeMonitorGracePeriod: 20 * time.Second, NodeMonitorPeriod: time.Second})
	g, page := installationGuide(t, c, "proxmox.md")
	pve := pveapi.Start(pveapi.Token{ID: "nodefence@pve!fence", Secret: "SECRET", ReadOnly: true})
	t.Cleanup(pve.Close)
	start := func(vm pveapi.VM) *controlplane.NodeAgent {
		pve.Put(vm)
		node, err := c.StartNode(ctx, controlplane.NodeOptions{Name: vm.Name, SystemUUID: vm.UUID, BootID: uuid.NewString(), LeaseDuration: 12 * time.Second})
		must(t, err)
		return node
	}
	reachable := []string{strings.TrimPrefix(c.RESTConfig().Host, "https://")}
	var vm pveapi.VM // The last machine is the one that fails.
	var node *controlplane.NodeAgent
	expiry := time.Now().AddDate(0, 0, 13) // Proxmox VE's next daily job will renew these certificates.
	hosts := pve.StartHosts(t, 3, expiry)
	for i := 1; i <= 3; i++ {
		reachable = append(reachable, hosts.Servers[i-1].Listener.Addr().String())
		page = strings.ReplaceAll(page, fmt.Sprint("10.0.0.1", i), reachable[i])
		vm = pveapi.VM{ID: 100 + i, Name: fmt.Sprint("node-", i), Node: fmt.Sprint("pve-", i), UUID: uuid.NewString(), Uptime: 3600, Status: "running"}
		node = start(vm)
	}
	g.network = isolatedNetwork(t, reachable...)
	for language, file := range map[string]string{"yaml": "cluster/proxmox.yaml", "csv": "hosts.csv"} {
		_, block, _ := strings.Cut(page, "```"+language+"\n")
		block, _, _ = strings.Cut(block, "```")
		g.write(t, file, block)
	}
	g.until(ctx, t, "kubectl get nodes", "node-1", "node-2", "node-3")
	g.run(ctx, t, "kubectl label nodes --all node-role.kubernetes.io/control-plane=")
	must(t, c.CreateStatefulSet(ctx, "default", "db", vm.Name))
	_, err := c.WaitRunning(ctx, "default", "db-0", "")
	must(t, err)

	g.runInTerminal(ctx, t, g.block(t, "2. Generate the values", 0), "yes\n")
	g.step(ctx, t, "3. Deploy the controller", 0)
	defer g.controller(ctx, t)()
	g.step(ctx, t, "3. Deploy the controller", 1)

	g.run(ctx, t, "sed -i 's/mode: Observe/mode: Confirm/' cluster/values.yaml")
	g.step(ctx, t, "4. Test a failover", 0)
	g.mount(ctx, t)
	check, drill, _ := strings.Cut(g.block(t, "4. Test a failover", 1), " &&\n")
	g.run(ctx, t, check)
	g.passDrill(ctx, t, drill, "TaintApplied", map[string]func(){
		"Now cut the power": func() {
			node.Kill()
			stopped := vm
			stopped.Status, stopped.Uptime = "stopped", 0
			pve.Put(stopped)
		},
		"Now power the machine on": func() {
			vm.Uptime = 1
			start(vm)
		},
	})
	g.until(ctx, t, "kubectl get node "+vm.Name+" -o jsonpath='taints: [{.spec.taints}]'", "taints: []")

	g.write(t, "pve-root-ca.pem", string(hosts.CAPEM))
	trustCA := regexp.MustCompile(`(?m)^tls: .*`).FindString(page)
	g.run(ctx, t, fmt.Sprintf(`sed -i -E 's/tls: .*/%s/; s/^( *)mode: .*/&\n\1survey: {every: 1m}/' cluster/values.yaml`, trustCA))
	g.step(ctx, t, "5. Trust the CA", 0, 1)
	g.mount(ctx, t)
	awaitAllPaths := func(trustedUntil time.Time) {
		const paths = 9
		g.until(ctx, t, "kubectl get fencingmachines -o jsonpath='{.items[*].status.providers[*].trustedUntil} '",
			strings.Repeat(trustedUntil.UTC().Format(time.RFC3339)+" ", paths))
		g.run(ctx, t, `kubectl wait fencingmachines --all --for=jsonpath='{.status.conditions[?(@.type=="Fenceable")].reason}'=Ready`)
	}
	awaitAllPaths(expiry)
	renewed := expiry.AddDate(2, 0, 0)
	hosts.Renew(t, renewed)
	awaitAllPaths(renewed)
	events, err := g.command(ctx, "kubectl get events --all-namespaces").CombinedOutput()
	must(t, err)
	if regexp.MustCompile(`(?i)untrusted|certificate`).Match(events) { // Each alert about a machine is also an Event.
		t.Errorf("want no alert about a certificate, got\n%s", events)
	}
}
