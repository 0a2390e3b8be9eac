//go:build integration

package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/story"
)

// TestSeveralPowerLossesWithTwoPaths cuts the power of three of eight machines that have a Redfish and an IPMI path, with the
// settings from init in Confirm mode. No proof may need the long window. The log has the time of each taint.
func TestSeveralPowerLossesWithTwoPaths(t *testing.T) {
	kinds := map[string]story.Kind{}
	for i := range 8 {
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

	var addresses []string
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		b, err := ipmibmc.Start(w.Nodes[name].Machine, ipmibmc.Config{})
		must(t, err)
		t.Cleanup(func() { _ = b.Close() })
		addresses = append(addresses, fmt.Sprintf("%s: %q", name, b.Addr()))
	}
	must(t, os.WriteFile(filepath.Join(dir, "nodefence.yaml"), []byte(strings.NewReplacer(
		"mode: Observe", "mode: Confirm",
		"\nproviders:\n", "\nproviders:\n- {name: second, driver: ipmi, credentials: {secret: {namespace: nodefence, name: bmc}}}\n",
		"\n  proof:\n", "\n  also: [{provider: second, machine: {nodes: {"+strings.Join(addresses, ", ")+"}}}]\n  proof:\n",
	).Replace(g.run(ctx, t, "cat nodefence.yaml"))), 0o600))
	g.run(ctx, t, "nodefence manifests --config nodefence.yaml --image registry.example.com/nodefence:mine | kubectl apply --server-side --force-conflicts -f -")
	defer g.controller(ctx, t)()

	lost := []string{"node-2", "node-5", "node-7"}
	for _, name := range lost {
		g.apply(ctx, t, fmt.Sprintf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db-%[1]s, namespace: default}, spec: {selector: {matchLabels: {app: %[1]s}},
  template: {metadata: {labels: {app: %[1]s}}, spec: {nodeSelector: {kubernetes.io/hostname: %[1]s}, containers: [{name: db, image: db}]}}}}`, name))
	}
	g.until(ctx, t, `kubectl -n default get pods -o jsonpath='{..status.phase}'`, "Running Running Running")
	g.until(ctx, t, `kubectl get fencingmachines -o jsonpath='{range .items[*]}{.status.conditions[?(@.type=="Fenceable")].status}{end}'`, strings.Repeat("True", len(kinds)))
	time.Sleep(2 * fencing.UnresponsiveAfter) // A new replica vouches only for the watch that it has seen.

	began := time.Now()
	for _, name := range lost {
		must(t, w.Nodes[name].Machine.ForceOff("the test"))
	}
	waitFor(t, fencing.DefaultPolicy().HoldDomain, "every taint, before the long proof window could end", func() bool {
		lost = slices.DeleteFunc(lost, func(name string) bool {
			n, err := w.Cluster.Admin.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
			tainted := err == nil && slices.ContainsFunc(n.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == corev1.TaintNodeOutOfService })
			if tainted {
				t.Logf("%s was tainted after %s", name, time.Since(began).Round(100*time.Millisecond))
			}
			return tainted
		})
		return len(lost) == 0
	})
	if cases := g.run(ctx, t, "kubectl get fencingcases -o jsonpath='{..timeline}'"); strings.Contains(cases, "chassis") || !strings.Contains(cases, "TaintIntended") {
		t.Error("got a timeline that blames a chassis, or none with a taint")
	}
}
