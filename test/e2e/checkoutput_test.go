//go:build integration

package e2e

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
)

// TestCheckOutput follows the manual until failover is enabled, and reads the whole output of check --wait for the healthy site, a
// mistyped address, a blocked drain and a distrusted node.
func TestCheckOutput(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ip")
	ctx, c := bareCluster(t, 40*time.Minute, controlplane.Options{})
	n := newNewcomer(ctx, t, c)
	n.run(ctx, t, "sed -i s/127.0.0.1/"+externalHost+"/ cluster/*.url")
	n.install(ctx, t)
	stop := n.startController(ctx, t)
	defer func() { stop() }()
	n.pin(ctx, t)
	n.run(ctx, t, `sed -i 's/^\( *\)mode: Observe.*/&\n\1leaveAlone: {cordoned: true}/' `+valuesFile)
	n.enableFailover(ctx, t)
	expectOutputOfTheManual(t, n.expectCheck(ctx, t, 0, "Protected nodes: 3 of 3"))

	n.mistypeAddress(ctx, t)
	n.blockDrain(ctx, t, func() {
		stop()
		stop = n.startController(ctx, t)
	})
	if got := n.pages.String(); got != "" {
		t.Errorf("got a page before any node has failed: %s", got)
	}
	n.distrustAndTrust(ctx, t)
}

// expectOutputOfTheManual compares the report with the tutorial's, apart from its numbers, which depend on the versions.
func expectOutputOfTheManual(t *testing.T, out string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/manual/4-tutorial.md")
	must(t, err)
	printed := submatch(t, "(?s)```text\n(STATUS .*?)```", string(page))
	numbers := regexp.MustCompile(`\d+`)
	if !strings.HasSuffix(numbers.ReplaceAllString(out, "N"), numbers.ReplaceAllString(printed, "N")) || strings.Count(printed, "\n") > 24 {
		t.Errorf("want the report of the tutorial, in at most 24 lines:\n%s", printed)
	}
}

// expectCheck runs check --wait, and requires its exit status and some texts. A check that must fail waits only until the leader has
// read its Secrets.
func (n *newcomer) expectCheck(ctx context.Context, t *testing.T, status int, texts ...string) string {
	t.Helper()
	wait := "5m"
	if status != 0 {
		wait = "90s"
	}
	out, ok := strings.CutSuffix(n.run(ctx, t, checkCluster+" --wait "+wait+"; echo status $?"), fmt.Sprintf("status %d\n", status))
	if !ok {
		t.Errorf("the check did not exit with %d", status)
	}
	for _, text := range texts {
		if !strings.Contains(unwrapped(out), text) {
			t.Errorf("the check did not print %q", text)
		}
	}
	return out
}

func (n *newcomer) mistypeAddress(ctx context.Context, t *testing.T) {
	t.Helper()
	const mistyped = "198.51.100.33" // The pod's network has no route to it.
	readdress := func(from, to string) {
		n.run(ctx, t, "sed -i s/"+from+"/"+to+"/ "+valuesFile)
		n.step(ctx, t, changing, 0)
		n.mount(ctx, t)
	}
	readdress(n.node.bmc.Addr(), mistyped)
	n.until(ctx, t, machineReasons, n.node.Name()+"=Unreachable")
	n.expectCheck(ctx, t, 2, "redfish at "+mistyped, "no route to host", "within about 18 minutes", "rollout restart", "1 not fenceable")
	readdress(mistyped, n.node.bmc.Addr())
	n.expectCheck(ctx, t, 0, "Protected nodes: 3 of 3")
}

// blockDrain drains a node whose pod a PodDisruptionBudget protects, and then lets the drain finish.
func (n *newcomer) blockDrain(ctx context.Context, t *testing.T, replaceLeader func()) {
	t.Helper()
	name := n.node.Name()
	drain := "kubectl drain " + name + " --ignore-daemonsets"
	n.startWorkload(ctx, t, n.node)
	n.run(ctx, t, "kubectl create poddisruptionbudget db --selector app=db --min-available 1")
	if out := n.run(ctx, t, drain+" --timeout 10s || true"); !strings.Contains(out, "disruption budget") {
		t.Fatal("the PodDisruptionBudget did not block the drain")
	}
	n.expectCheck(ctx, t, 0, "weak every node is fenceable Cordoned", "1 held")

	anHourAgo := time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)
	n.run(ctx, t, "kubectl patch fencingmachine "+name+` --subresource status --type json -p '[{"op":"replace","path":"/status/conditions/0/lastTransitionTime","value":"`+anHourAgo+`"}]'`)
	replaceLeader()
	n.expectCheck(ctx, t, 2, "missing every node is fenceable Cordoned")

	n.run(ctx, t, "kubectl delete poddisruptionbudget db && "+drain)
	n.expectCheck(ctx, t, 0, "No problems or warnings.", "Protected nodes: 3 of 3")
	n.run(ctx, t, "kubectl uncordon "+name)
}

// distrustAndTrust confirms a frozen machine as off. Its kubelet then resumes, which contradicts the confirmation.
func (n *newcomer) distrustAndTrust(ctx context.Context, t *testing.T) {
	t.Helper()
	name := n.node.Name()
	must(t, n.node.Hang("the test"))
	n.until(ctx, t, "kubectl get node "+name, "NotReady")
	n.run(ctx, t, "nodefence confirm-off "+name+" --force --yes --reason 'a mistake'")
	n.until(ctx, t, "kubectl get node "+name+" -o jsonpath='{.spec.taints}'", "out-of-service")
	must(t, n.node.Unhang("the test"))
	n.until(ctx, t, machineReasons, name+"=Contradiction")
	if out := n.expectCheck(ctx, t, 2, "Contradiction: the failover of these nodes would be held: "+name, "nodefence trust", "1 held"); strings.Contains(out, "rollout restart") {
		t.Error("the check advises a restart during a case")
	}
	n.run(ctx, t, "nodefence trust "+name+" --reason 'the confirmation was a mistake'")
	n.expectCheck(ctx, t, 0, "No problems or warnings.", "Protected nodes: 3 of 3")
}
