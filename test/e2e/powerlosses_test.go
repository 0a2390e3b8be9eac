//go:build integration

package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
	"github.com/nodefence/nodefence/test/story"
)

// redfishRack is a cluster of machines with Redfish BMCs, for which init has written nodefence.yaml.
type redfishRack struct {
	guide
	world *story.World
}

func initRedfishRack(t *testing.T, size int) (context.Context, *redfishRack) {
	t.Helper()
	kinds := map[string]story.Kind{}
	for i := range size {
		kinds[fmt.Sprint("node-", i+1)] = story.Redfish
	}
	ctx, w := quietWorld(t, kinds, story.Defaults())
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	must(t, os.Symlink(w.Binary(), filepath.Join(dir, "bin", "nodefence")))
	writeSpreadsheet(t, w, filepath.Join(dir, "racks.xlsx"))
	must(t, os.WriteFile(filepath.Join(dir, "bmc.yaml"), []byte(labAccount), 0o600))
	g := guide{cluster: w.Cluster, shell: shell{dir: dir, env: append(os.Environ(),
		"KUBECONFIG="+w.Cluster.Kubeconfig(), "PATH="+filepath.Join(dir, "bin")+":"+w.Cluster.Binaries().Dir+":"+os.Getenv("PATH"))}}
	g.runInTerminal(ctx, t, "nodefence init --inventory racks.xlsx --account bmc=bmc.yaml --out nodefence.yaml", "yes\n")
	return ctx, &redfishRack{guide: g, world: w}
}

// deployInConfirmMode installs nodefence, after replacing pairs of texts in its configuration. It returns once each machine is fenceable,
// and each of the nodes runs a StatefulSet.
func (r *redfishRack) deployInConfirmMode(ctx context.Context, t *testing.T, nodes []string, replace ...string) {
	t.Helper()
	edited := strings.NewReplacer(append(replace, "mode: Observe", "mode: Confirm")...).Replace(r.run(ctx, t, "cat nodefence.yaml"))
	must(t, os.WriteFile(filepath.Join(r.dir, "nodefence.yaml"), []byte(edited), 0o600))
	r.run(ctx, t, "nodefence manifests --config nodefence.yaml --image registry.example.com/nodefence:mine | kubectl apply --server-side --force-conflicts -f -")
	t.Cleanup(r.controller(ctx, t))
	for _, name := range nodes {
		r.apply(ctx, t, fmt.Sprintf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db-%[1]s, namespace: default}, spec: {selector: {matchLabels: {app: %[1]s}},
  template: {metadata: {labels: {app: %[1]s}}, spec: {nodeSelector: {kubernetes.io/hostname: %[1]s}, containers: [{name: db, image: db}]}}}}`, name))
	}
	r.until(ctx, t, `kubectl -n default get pods -o jsonpath='{..status.phase}'`, strings.TrimSpace(strings.Repeat("Running ", len(nodes))))
	r.until(ctx, t, `kubectl get fencingmachines -o jsonpath='{range .items[*]}{.status.conditions[?(@.type=="Fenceable")].status}{end}'`, strings.Repeat("True", len(r.world.Nodes)))
	time.Sleep(2 * fencing.UnresponsiveAfter) // A new replica vouches only for the watch that it has seen.
}

// losePower cuts the power of the nodes' machines, and logs the time until each taint.
func (r *redfishRack) losePower(ctx context.Context, t *testing.T, limit time.Duration, lost ...string) {
	t.Helper()
	began := time.Now()
	for _, name := range lost {
		must(t, r.world.Nodes[name].Machine.ForceOff("the test"))
	}
	waitFor(t, limit, "every taint", func() bool {
		lost = slices.DeleteFunc(lost, func(name string) bool {
			n, err := r.cluster.Admin.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
			tainted := err == nil && slices.ContainsFunc(n.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == corev1.TaintNodeOutOfService })
			if tainted {
				t.Logf("%s was tainted after %s", name, time.Since(began).Round(100*time.Millisecond))
			}
			return tainted
		})
		return len(lost) == 0
	})
}

// TestSeveralPowerLossesWithTwoPaths cuts the power of three of eight machines that have a Redfish and an IPMI path, with the
// settings from init in Confirm mode. No proof may need the long window. The log has the time of each taint.
//
// This is the one test with a deadline on real processes, so that a much slower failover is noticed. It does not run in parallel,
// and 45 s of its limit are a timer.
func TestSeveralPowerLossesWithTwoPaths(t *testing.T) {
	ctx, r := initRedfishRack(t, 8)
	var addresses []string
	for _, name := range slices.Sorted(maps.Keys(r.world.Nodes)) {
		b, err := ipmibmc.Start(r.world.Nodes[name].Machine, ipmibmc.Config{})
		must(t, err)
		t.Cleanup(func() { _ = b.Close() })
		addresses = append(addresses, fmt.Sprintf("%s: %q", name, b.Addr()))
	}
	lost := []string{"node-2", "node-5", "node-7"}
	r.deployInConfirmMode(ctx, t, lost,
		"\nproviders:\n", "\nproviders:\n- {name: second, driver: ipmi, credentials: {secret: {namespace: nodefence, name: bmc}}}\n",
		"\n  proof:\n", "\n  also: [{provider: second, machine: {nodes: {"+strings.Join(addresses, ", ")+"}}}]\n  proof:\n")
	r.losePower(ctx, t, 75*time.Second, lost...)
	if cases := r.run(ctx, t, "kubectl get fencingcases -o jsonpath='{..timeline}'"); strings.Contains(cases, "chassis") || !strings.Contains(cases, "TaintIntended") {
		t.Error("got a timeline that blames a chassis, or none with a taint")
	}
}

// TestSlowBMCThatLosesARequest cuts the power of a machine whose BMC takes 1.5 s a request, and leaves one in the middle of the proof
// unanswered. The proof must not need the long window. It is not parallel, because such a proof needs prompt readings.
func TestSlowBMCThatLosesARequest(t *testing.T) {
	ctx, r := initRedfishRack(t, 3)
	bmc, ok := r.world.Nodes["node-2"].BMC.(interface{ Add(...redfishbmc.Quirk) })
	if !ok {
		t.Fatal("got a BMC without quirks")
	}
	bmc.Add(redfishbmc.Slow(1500 * time.Millisecond))
	r.deployInConfirmMode(ctx, t, []string{"node-2"})
	var requests atomic.Int64
	const lostRequest = 6
	bmc.Add(redfishbmc.HangForever.At(redfishbmc.AreaSystem).When(func() bool { return requests.Add(1) == lostRequest }))
	r.losePower(ctx, t, fencing.DefaultPolicy().HoldDomain, "node-2")
	if got := requests.Load(); got <= lostRequest {
		t.Errorf("got %d requests for the system, want the proof to outlast request %d", got, lostRequest)
	}
}
