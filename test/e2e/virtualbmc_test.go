//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab/pyghmi"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// TestVirtualBMC fails a node over through pyghmi's BMC, with the configuration in docs/providers/ipmi.md. Only its IP
// address is replaced. nodefence capture watches the same outage.
func TestVirtualBMC(t *testing.T) {
	t.Parallel()
	pyghmi.Require(t)
	_, err := controlplane.EnsureBinaries(t.Context(), t.Output())
	must(t, err)
	_, err = controlplane.BuildNodefence(t.Context(), t.TempDir(), t.Output()) // this may download modules
	must(t, err)
	peers.Isolated(t, func() {
		ctx, w := worldFor(t, 20*time.Minute, story.Options{Timing: story.Shortened(), Nodes: map[string]story.Kind{"node-1": story.IPMI, "node-2": story.IPMI}})
		node := w.Nodes["node-1"]
		bmc := pyghmi.Start(t, "6231")
		bmc.Power(t, "on")
		pyghmi.Start(t, "6232").Power(t, "on")

		page, err := os.ReadFile("../../docs/providers/ipmi.md")
		must(t, err)
		_, configuration, _ := strings.Cut(string(page), "```yaml\n")
		configuration, _, _ = strings.Cut(configuration, "```")
		g := guide{cluster: w.Cluster, shell: shell{dir: t.TempDir(), env: append(os.Environ(),
			"KUBECONFIG="+w.Cluster.Kubeconfig(), "PATH="+w.Cluster.Binaries().Dir+":"+os.Getenv("PATH"))}}
		must(t, os.Symlink(filepath.Dir(w.Binary()), filepath.Join(g.dir, "bin")))
		g.write(t, "nodefence.yaml", strings.ReplaceAll(configuration, "192.0.2.1", "127.0.0.1"))
		g.write(t, "account.yaml", "username: "+pyghmi.Username+"\npassword: "+pyghmi.Password+"\n")
		const flags = " --config nodefence.yaml --account virtualbmc=account.yaml"
		g.run(ctx, t, "bin/nodefence check"+flags)
		g.run(ctx, t, "bin/nodefence manifests --all --image example.com/nodefence:test"+flags+" | kubectl apply --server-side --force-conflicts -f -")
		defer g.controller(ctx, t)()
		stopCapture := g.background(ctx, t, "bin/nodefence capture node-1 --watch 20m"+flags)
		must(t, w.Place(ctx, "db", node))
		g.until(ctx, t, "kubectl get fencingmachine node-1", "True")

		must(t, node.Machine.ForceOff("test"))
		bmc.Power(t, "off")
		failed := time.Now()
		on, err := w.Cluster.WaitRunning(ctx, "default", "db-0", node.Name)
		must(t, err)
		t.Logf("db-0 runs on %s after %s", on, time.Since(failed).Round(time.Second))
		must(t, w.GroundTruth())

		bmc.Power(t, "on")
		must(t, node.Machine.PowerOn("test"))
		g.until(ctx, t, "kubectl get fencingcases -l nodefence.io/node=node-1", "Closed")
		stopCapture()
		// As a power cycle, this outage exceeded proof.hold. The BMC did not restart, and the machine booted quickly.
		g.until(ctx, t, "cat capture.json", "too short", "not measured", "long enough")
	})
}
