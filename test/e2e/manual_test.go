package e2e

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// TestManual runs the commands of docs/manual and docs/machines.md as they are printed. It installs nodefence, fails a node
// over, resolves a held case, upgrades and uninstalls. Only the BMC account and the chat URL are replaced.
func TestManual(t *testing.T) {
	t.Parallel()
	ctx, w := worldFor(t, 20*time.Minute, story.Options{Timing: story.Shortened(), Nodes: threeKinds})
	n := newNewcomer(ctx, t, w)
	n.install(ctx, t)
	stop := n.controller(ctx, t)
	defer func() { stop() }()
	n.look(ctx, t)
	n.settleIn(ctx, t)
	n.tryFailures(ctx, t)
	n.answer(ctx, t)

	stop()
	n.until(ctx, t, "kubectl -n nodefence get lease nodefence -o jsonpath='held by [{.spec.holderIdentity}]'", "held by []")
	stop = n.controller(ctx, t)
	n.upgrade(ctx, t)
	stop()
	stop = func() {}
	n.step(ctx, t, "Uninstall", 0, 1)

	for step, blocks := range n.blocks {
		for _, block := range blocks {
			// There is no repository to clone here, and neither a container engine nor a registry.
			outside := strings.Contains(block, "git clone") || strings.Contains(block, "docker push")
			if !outside && !slices.Contains(n.taken, block) {
				t.Errorf("%s: nobody has tried\n%s", step, block)
			}
		}
	}
}

// newcomer follows the manual.
type newcomer struct {
	guide
	// node is the one that the manual has fail.
	node *story.Node
	chat *sharedBuffer
}

const (
	casesOfNode = "kubectl get fencingcases -l nodefence.io/node=node-3"
	openCase    = casesOfNode + " --field-selector status.state!=Closed"
	canary      = "kubectl -n nodefence get pod canary-0 -o wide"
	elsewhere   = "kubectl -n nodefence get pods -l app=canary --field-selector spec.nodeName!=node-3"

	// Headings of the sections that are used more than once.
	preparing = "Prepare a test workload"
	moving    = "Cut the power in Confirm mode"
	resolving = "Optional: resolve a held case"
	changing  = "Change the configuration"
)

// newNewcomer has built nodefence, and has a list of the world's machines.
func newNewcomer(ctx context.Context, t *testing.T, w *story.World) *newcomer {
	t.Helper()
	root, err := controlplane.Root()
	must(t, err)
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	must(t, os.Symlink(w.Binary(), filepath.Join(dir, "bin", "nodefence")))
	writeSpreadsheet(t, w, filepath.Join(dir, "racks.xlsx"))
	must(t, w.Cluster.Admin.CoreV1().Secrets("nodefence").Delete(ctx, "bmc", metav1.DeleteOptions{}))

	n := &newcomer{node: w.Nodes["node-3"], chat: &sharedBuffer{}}
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(n.chat, r.Body) }))
	t.Cleanup(chat.Close)
	n.guide = guide{
		cluster: w.Cluster, blocks: map[string][]string{}, typed: "adminpass\n",
		own: strings.NewReplacer("username: nodefence", "username: admin", "https://hooks.slack.com/services/…", "generic+"+chat.URL, " --watch", ""),
		reader: reader{dir: dir, env: append(os.Environ(),
			"KUBECONFIG="+w.Cluster.Kubeconfig(), "PATH="+filepath.Join(dir, "bin")+":"+w.Cluster.Binaries().Dir+":"+os.Getenv("PATH"))},
	}
	pages, err := filepath.Glob(filepath.Join(root, "docs", "manual", "*.md"))
	must(t, err)
	for _, page := range append(pages, filepath.Join(root, "docs", "machines.md")) {
		maps.Copy(n.blocks, shellBlocks(t, page))
	}
	return n
}

func (n *newcomer) install(ctx context.Context, t *testing.T) {
	t.Helper()
	n.step(ctx, t, "Create a BMC account", 0)
	n.types(ctx, t, n.block(t, "Generate the configuration", 0), "yes\n")
	n.step(ctx, t, "Check the configuration", 0)
	n.step(ctx, t, "Deploy the controller", 0)
	must(t, os.Remove(filepath.Join(n.dir, "cluster", "bmc.yaml")))
}

func (n *newcomer) look(ctx context.Context, t *testing.T) {
	t.Helper()
	n.watchesAll(ctx, t)
	n.step(ctx, t, "Deploy the controller", 1, 2)
	n.step(ctx, t, "Rehearse a failure", 0)
	n.step(ctx, t, "Check that machines can be fenced", 0, 1)
	n.step(ctx, t, "Add machines", 0)
	n.step(ctx, t, "Accept a repaired or replaced machine", 0)
}

func (n *newcomer) settleIn(ctx context.Context, t *testing.T) {
	t.Helper()
	n.step(ctx, t, "Check the status", 0)
	n.step(ctx, t, "Grant access", 0)
	n.step(ctx, t, "Pause a node for maintenance", 0)
	n.step(ctx, t, "Stop nodefence in an emergency", 0, 1)
	n.step(ctx, t, "Set up notifications", 0)
	n.reconfigure(ctx, t)
	n.until(ctx, t, n.block(t, changing, 1), "ConfigurationChanged")
}

// reconfigure applies the configuration, which must leave the pods as they are.
func (n *newcomer) reconfigure(ctx context.Context, t *testing.T) {
	t.Helper()
	const pods = "kubectl -n nodefence get deployment nodefence -o jsonpath='{.spec.template}'"
	before := n.runs(ctx, t, pods)
	n.step(ctx, t, changing, 0)
	if n.runs(ctx, t, pods) != before {
		t.Error("a change of the configuration has the pods replaced")
	}
	n.mount(ctx, t)
}

// tryFailures takes a machine's power, in mode Observe and then in mode Confirm.
func (n *newcomer) tryFailures(ctx context.Context, t *testing.T) {
	t.Helper()
	n.step(ctx, t, preparing, 0)
	n.cutPower(ctx, t)
	n.until(ctx, t, n.block(t, "Cut the power in Observe mode", 0), "ProvedOff", "ObserveOnly")
	n.restorePower(ctx, t)

	n.step(ctx, t, moving, 0)
	n.reconfigure(ctx, t)
	n.cutPower(ctx, t)
	n.until(ctx, t, openCase, "Tainted")
	n.until(ctx, t, elsewhere, "Running")
	n.step(ctx, t, moving, 1)
	n.restorePower(ctx, t)
	n.step(ctx, t, "Clean up", 0)
}

// answer has a machine die with its BMC.
func (n *newcomer) answer(ctx context.Context, t *testing.T) {
	t.Helper()
	n.until(ctx, t, canary, "not found")
	n.step(ctx, t, preparing, 0)
	n.node.BMC.Unreachable(true)
	n.cutPower(ctx, t)
	waitFor(t, 3*time.Minute, "the chat to say what to do", func() bool { return strings.Contains(n.chat.String(), "confirm-off node-3") })
	n.until(ctx, t, n.block(t, resolving, 0), "Suspected", "Unverifiable", "Unreachable")
	n.until(ctx, t, n.block(t, resolving, 1), "The node is not fenced", "Unreachable", "nodefence confirm-off node-3")
	n.until(ctx, t, canary, "node-3")
	n.step(ctx, t, resolving, 2)
	n.until(ctx, t, elsewhere, "Running")
}

// upgrade finds the case that was answered open, and sees it end.
func (n *newcomer) upgrade(ctx context.Context, t *testing.T) {
	t.Helper()
	n.until(ctx, t, "kubectl -n nodefence get lease nodefence -o go-template='{{if .spec.holderIdentity}}led{{end}}'", "led")
	n.step(ctx, t, "Upgrade nodefence", 1)
	n.until(ctx, t, n.block(t, "Uninstall", 0), "node-3")
	n.node.BMC.Unreachable(false)
	n.restorePower(ctx, t)
}

func (n *newcomer) cutPower(ctx context.Context, t *testing.T) {
	t.Helper()
	n.until(ctx, t, canary, "Running", "node-3")
	must(t, n.node.Machine.PowerLoss("the reader"))
}

// restorePower waits until the case is closed, and the taint gone.
func (n *newcomer) restorePower(ctx context.Context, t *testing.T) {
	t.Helper()
	must(t, n.node.Machine.PowerRestore("the reader"))
	must(t, n.node.Machine.PowerOn("the reader"))
	n.until(ctx, t, openCase, "No resources found")
	n.until(ctx, t, "kubectl get node node-3 -o jsonpath='taints: {.spec.taints[*].key}, that is all'", "taints: node.kubernetes.io/unschedulable, that is all")
}
