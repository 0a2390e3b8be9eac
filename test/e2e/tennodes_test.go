//go:build integration

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/spreadsheet"
	"github.com/nodefence/nodefence/test/story"
)

// threeKinds are ten nodes behind three kinds of machines.
var threeKinds = map[string]story.Kind{
	"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish, "node-4": story.Redfish,
	"node-5": story.IPMI, "node-6": story.IPMI, "node-7": story.IPMI,
	"node-8": story.VSphere, "node-9": story.VSphere, "node-10": story.VSphere,
}

// labAccount is the account file for all simulated machines.
const labAccount = "username: admin\npassword: adminpass\n"

// writeSpreadsheet writes an inventory of the world's machines as an Excel workbook.
func writeSpreadsheet(t *testing.T, w *story.World, path string) {
	t.Helper()
	rows := [][]string{{"Servers of the shop"}, {}, {"Hostname", "Rack", "BMC address", "Protocol", "Serial number"}}
	for i := range len(w.Nodes) {
		name := fmt.Sprintf("node-%d", i+1)
		bmc := w.Nodes[name].BMC
		protocol := map[story.Kind]string{story.IPMI: "IPMI", story.VSphere: "vSphere"}[bmc.Kind()]
		rows = append(rows, []string{name, fmt.Sprint(i/4 + 1), bmc.Address(), protocol, "LAB-" + name})
	}
	body, err := spreadsheet.Workbook(spreadsheet.Sheet{Name: "Racks", Rows: rows})
	must(t, err)
	must(t, os.WriteFile(path, body, 0o600))
}

// TestTenNodes checks that a spreadsheet, init, check and one install command are enough to make ten nodes on three
// kinds of machines fenceable.
func TestTenNodes(t *testing.T) {
	ctx, w := quietWorld(t, threeKinds, story.Shortened())
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	must(t, os.Symlink(w.Binary(), filepath.Join(dir, "bin", "nodefence")))
	writeSpreadsheet(t, w, filepath.Join(dir, "racks.xlsx"))
	must(t, os.WriteFile(filepath.Join(dir, "bmc.yaml"), []byte(labAccount), 0o600))
	g := guide{cluster: w.Cluster, shell: shell{dir: dir, env: append(os.Environ(),
		"KUBECONFIG="+w.Cluster.Kubeconfig(), "PATH="+filepath.Join(dir, "bin")+":"+w.Cluster.Binaries().Dir+":"+os.Getenv("PATH"))}}

	// As for a new user, the account exists only in the file.
	must(t, w.Cluster.Admin.CoreV1().Secrets("nodefence").Delete(ctx, "bmc", metav1.DeleteOptions{}))
	out := g.runInTerminal(ctx, t, "nodefence init --inventory racks.xlsx --account bmc=bmc.yaml --out nodefence.yaml", "yes\n")
	g.run(ctx, t, "cat nodefence.yaml")
	if out := g.run(ctx, t, "nodefence check nodefence.yaml --account bmc=bmc.yaml"); strings.Count(out, "Proved") != len(threeKinds) {
		t.Error("nodefence check did not report every machine's identity as Proved")
	}
	install := regexp.MustCompile(`(?s)nodefence manifests .*?kubectl apply .*?-f -`).FindString(strings.ReplaceAll(out, "\r\n", "\n"))
	if install == "" {
		t.Fatalf("nodefence init did not print the install command:\n%s", out)
	}
	g.run(ctx, t, strings.Replace(install, "IMAGE", "registry.example.com/nodefence:mine", 1))
	defer g.controller(ctx, t)()
	g.awaitAllFenceable(ctx, t)
}

// awaitAllFenceable waits until a controller has found that each node could be fenced.
func (g *guide) awaitAllFenceable(ctx context.Context, t *testing.T) {
	t.Helper()
	g.until(ctx, t, `kubectl get fencingmachines -o jsonpath='{range .items[*]}{.status.conditions[?(@.type=="Fenceable")].status}{end}'`, strings.Repeat("True", len(threeKinds)))
	g.run(ctx, t, "kubectl get fencingmachines")
}
