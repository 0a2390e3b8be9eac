//go:build integration

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
)

// TestSharedPorts follows the manual with two controllers, of which each cannot reach the BMC of its own node. It then cuts the
// power of the leader's node.
func TestSharedPorts(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ip")
	ctx, c := bareCluster(t, 30*time.Minute, controlplane.Options{})
	n := newNewcomer(ctx, t, c)
	n.install(ctx, t)
	flags := n.podFlags(ctx, t)
	leader, standby := n.servers[0], n.servers[1]
	killLeader := n.startReplica(ctx, t, leader, flags)
	n.until(ctx, t, "kubectl -n nodefence get lease nodefence -o go-template='{{if .spec.holderIdentity}}elected{{end}}'", "elected")
	n.startReplica(ctx, t, standby, flags)

	n.pin(ctx, t)
	n.step(ctx, t, verifying, 0)
	const check = "nodefence check --config cluster/values.yaml --cluster"
	if out := unwrapped(n.run(ctx, t, check)); strings.Contains(out, "could not fence") || strings.Contains(out, "may not") {
		t.Error("check --cluster reports a machine or a permission, want neither")
	}
	n.checkOldRole(ctx, t, check)

	n.step(ctx, t, "Enable failover", 0)
	n.mount(ctx, t)
	n.until(ctx, t, `kubectl get fencingmachines -o jsonpath='{range .items[*]}{.status.mode}={.status.conditions[0].reason} {end}'`, "Fence=Ready Fence=Ready Fence=Ready")
	if got := n.pages.String() + n.chat.String(); got != "" {
		t.Errorf("the installation sent a notification: %s", got)
	}

	killLeader()
	must(t, leader.ForceOff("the test"))
	taints := func() string {
		out, _ := n.command(ctx, "kubectl get node "+leader.Name()+" -o jsonpath='{.spec.taints[*].key}'").Output() // The caller retries.
		return string(out)
	}
	waitFor(t, 10*time.Minute, "the taint of the leader's node", func() bool { return strings.Contains(taints(), "out-of-service") })
}

// startReplica runs a controller on a server, in a network that reaches every BMC but that server's. kill ends it as a power loss would.
func (n *newcomer) startReplica(ctx context.Context, t *testing.T, on rackServer, flags string) (kill func()) {
	t.Helper()
	reachable := slices.DeleteFunc(slices.Clone(n.podReaches), func(address string) bool { return address == on.bmc.Addr() })
	pod := &guide{shell: shell{dir: n.dir, env: n.env, network: isolatedNetwork(t, reachable...)}}
	pod.run(ctx, t, "ip route add local 198.51.100.0/24 dev lo") // The kubelets' addresses.
	cmd, out := pod.command(ctx, fmt.Sprintf("exec bin/nodefence controller --listen= --node %s %s", on.Name(), flags)), &sharedBuffer{}
	cmd.Stdout, cmd.Stderr = out, out
	must(t, cmd.Start())
	kill = func() { _ = cmd.Process.Kill() } // It may have exited already.
	t.Cleanup(func() {
		kill()
		_ = cmd.Wait()
		t.Logf("the controller on %s:\n%s", on.Name(), out)
	})
	return kill
}

// checkOldRole removes the permission for the standbys' Lease, which check must report without failing, and then restores it.
func (n *newcomer) checkOldRole(ctx context.Context, t *testing.T, check string) {
	t.Helper()
	const edit = "kubectl -n nodefence get role nodefence -o yaml | sed '%s' | kubectl replace --field-manager helm -f -"
	n.run(ctx, t, fmt.Sprintf(edit, "s/- nodefence-standby$/- removed/"))
	n.until(ctx, t, check+" -o json | tr -d ' \\n' && "+check+" >/dev/null && echo passed", `"status":"weak","what":"permissionforleases.coordination.k8s.ionodefence-standby`, "passed")
	n.run(ctx, t, fmt.Sprintf(edit, "s/- removed$/- nodefence-standby/"))
}
