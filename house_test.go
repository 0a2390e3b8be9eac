// Package nodefence holds the tests of the house rules: who may import whom, and
// what the pure packages may not touch. No code lives here.
package nodefence

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/nodefence/nodefence"

// allowed says which packages of ours a package may import. A trailing /... stands
// for everything below. What is not named here may import nothing of ours.
var allowed = map[string][]string{
	"fencing":                       {},
	"fencing/message":               {"fencing"},
	"fencing/scenario":              {"fencing", "fencing/journal"},
	"fencing/journal":               {"fencing"},
	"providers":                     {"fencing"},
	"providers/all":                 {"providers", "providers/..."},
	"providers/providertest":        {"providers", "providers/capture", "fencing"},
	"providers/providertest/labend": {"providers/providertest", "fencing", "test/lab", "test/lab/..."},
	"providers/aws":                 {"providers", "fencing"},
	"providers/azure":               {"providers", "fencing"},
	"providers/bmc":                 {"providers", "providers/redfishapi", "fencing"},
	"providers/capture":             {"providers", "fencing", "providers/textfile"},
	"providers/fenceagent":          {"providers", "fencing"},
	"providers/gcp":                 {"providers", "fencing"},
	"providers/ipmi":                {"providers", "fencing"},
	"providers/libvirt":             {"providers", "fencing", "providers/textfile"},
	"providers/nutanix":             {"providers", "fencing"},
	"providers/proxmox":             {"providers", "fencing"},
	"providers/hetzner":             {"providers", "fencing"},
	"providers/openstack":           {"providers", "fencing"},
	"providers/redfish":             {"providers", "providers/redfishapi", "fencing"},
	"providers/redfishapi":          {"fencing"},
	"providers/vsphere":             {"providers", "fencing"},
	"providers/watchdog":            {"providers", "providers/kubeapi", "providers/watchdog/protocol", "fencing"},
	"providers/watchdog/protocol":   {},
	"providers/watchdog/host":       {"providers/watchdog/protocol"},
	"providers/watchdog/agent":      {"providers/watchdog/host", "providers/watchdog/protocol"},
	"cmd/nodefence-agent":           {"providers/watchdog/agent", "providers/watchdog/host"},
	"controller/illness":            {"controller/clock", "controller/election", "controller/kube", "controller/people", "controller/requests", "fencing"},
	"controller/trial":              {"controller/clock", "controller/kube", "fencing", "providers", "providers/watchdog/protocol"},
	"providers/webhook":             {"providers", "fencing"},
	"providers/kubeapi":             {"providers", "fencing"},
	"providers/kubevirt":            {"providers", "providers/kubeapi", "fencing"},
	"providers/metal3":              {"providers", "providers/kubeapi", "fencing"},
	"providers/tinkerbell":          {"providers", "providers/kubeapi", "fencing"},
	"config":                        {"providers", "fencing", "fencing/message", "providers/textfile"},
	"config/installation":           {},
	"config/inventory":              {"config", "providers/textfile"},
	"config/v1alpha1":               {"fencing"},
	"controller":                    {"config", "config/v1alpha1", "controller/clock", "controller/detectors", "controller/election", "controller/fleet", "controller/illness", "controller/kube", "controller/machines", "controller/memory", "controller/metrics", "controller/people", "controller/queue", "controller/requests", "controller/survey", "controller/tracing", "controller/workloads", "fencing", "fencing/journal", "fencing/message", "providers", "controller/internal/term"},
	"controller/notify":             {"config", "fencing", "fencing/message", "providers", "controller/internal/term"},
	"controller/internal/term":      {},
	"controller/clock":              {},
	"controller/impact":             {"fencing"},
	"controller/picture":            {},
	"controller/losses":             {"controller/impact", "controller/kube", "controller/internal/term"},
	"controller/kube":               {"config", "config/v1alpha1", "controller/clock", "controller/impact", "fencing", "controller/internal/term"},
	"controller/metrics":            {"fencing"},
	"controller/memory":             {"config/v1alpha1", "fencing"},
	"controller/election":           {"controller/kube"},
	"controller/fleet":              {"config", "fencing", "providers"},
	"controller/people":             {"config/v1alpha1", "controller/clock", "controller/kube", "controller/memory", "controller/metrics", "fencing", "fencing/message", "controller/internal/term"},
	"controller/survey":             {"config/v1alpha1", "controller/fleet", "controller/kube", "controller/machines", "controller/memory", "controller/people", "fencing", "fencing/message", "providers"},
	"controller/machines":           {"config", "config/v1alpha1", "controller/clock", "controller/fleet", "controller/kube", "controller/memory", "controller/metrics", "controller/tracing", "fencing", "providers", "controller/internal/term"},
	"controller/queue":              {"fencing"},
	"controller/requests":           {"config/v1alpha1", "controller/clock", "controller/fleet", "controller/kube", "controller/machines", "controller/people", "fencing"},
	"controller/setup":              {"config", "config/inventory", "fencing", "providers"},
	"controller/detectors":          {"config/v1alpha1", "controller/clock", "controller/kube", "fencing", "controller/internal/term"},
	"controller/workloads":          {"config/v1alpha1", "controller/clock", "controller/kube", "controller/memory", "fencing", "fencing/message"},
	"controller/tracing":            {"fencing"},
	"controller/rehearsal":          {"config/v1alpha1", "controller/clock", "controller/election", "controller/fleet", "controller/impact", "controller/inspect", "controller/kube", "controller/machines", "controller/memory", "controller/picture", "controller/requests", "fencing", "fencing/journal", "fencing/scenario", "providers"},
	"controller/web":                {"providers/textfile"},
	"controller/cases":              {"config/v1alpha1", "fencing"},
	"controller/page":               {"config/v1alpha1", "controller/cases", "controller/impact", "controller/inspect", "controller/picture", "fencing", "fencing/message"},
	"cmd/nodefence":                 {"config", "config/installation", "config/inventory", "config/v1alpha1", "controller", "controller/cases", "controller/detectors", "controller/election", "controller/fleet", "controller/impact", "controller/inspect", "controller/kube", "controller/losses", "controller/machines", "controller/metrics", "controller/notify", "controller/page", "controller/people", "controller/rehearsal", "controller/requests", "controller/setup", "controller/tracing", "controller/trial", "controller/web", "fencing", "fencing/journal", "fencing/message", "fencing/scenario", "providers", "providers/all", "providers/capture", "providers/textfile", "providers/watchdog/protocol"},
	"providers/textfile":            {},
	"test/alerts":                   {},
	"controller/inspect":            {"config/v1alpha1", "controller/impact", "controller/picture", "fencing", "fencing/journal", "fencing/message"},
	"controller/inspect/night":      {"config/v1alpha1", "fencing", "fencing/journal", "fencing/message", "fencing/scenario", "controller/inspect"},
	"test/controlplane":             {},
	"test/peers":                    {},
	"test/impact":                   {},
	"test/lab":                      {},
	"test/lab/azureapi":             {},
	"test/lab/ec2api":               {},
	"test/lab/hetznerapi":           {},
	"test/lab/gceapi":               {},
	"test/lab/ipmibmc":              {"test/lab"},
	"test/lab/ipmisim":              {"test/lab", "test/lab/ipmibmc"},
	"test/lab/libvirthost":          {},
	"test/lab/prismapi":             {},
	"test/lab/pveapi":               {},
	"test/lab/openstackapi":         {},
	"test/lab/redfishbmc":           {"test/lab"},
	"test/lab/vcenter":              {"test/lab"},
	"test/lab/webhookapi":           {},
	"test/spreadsheet":              {},
	"test/search":                   {"fencing", "fencing/scenario"},
	"test/promises":                 {"config", "config/v1alpha1", "fencing", "fencing/journal", "fencing/scenario", "providers/all"},
	"test/simulation":               {"config", "config/v1alpha1", "controller", "controller/election", "controller/fleet", "controller/kube", "controller/machines", "controller/metrics", "controller/notify", "controller/people", "controller/requests", "controller/tracing", "fencing", "providers"},
	"test/story":                    {"config", "config/v1alpha1", "test/controlplane", "test/lab", "test/lab/..."},
	"test/bench":                    {"fencing", "providers", "providers/ipmi", "providers/redfish", "test/lab", "test/lab/...", "test/peers", "test/story"},
	"test/watchdog":                 {},
	"test/watchdog/guest":           {},
	"test/demo":                     {"test/story"},
	"test/operators":                {},
	"test/e2e":                      {"config/v1alpha1", "test/story", "test/controlplane"},
	"test/runtests":                 {"test/controlplane"},
	"test/mutations":                {"test/controlplane"},
}

// outside says which packages of others a package may import, where that is
// limited; each stands for everything below it, too.
var outside = map[string][]string{
	"fencing":          {},
	"fencing/message":  {},
	"fencing/journal":  {},
	"fencing/scenario": {},
	"providers":        {"github.com/hashicorp/go-retryablehttp", "golang.org/x/time/rate"},
	"test/lab":         {},
	// All of the agent is locked in memory, on every node.
	"providers/watchdog/protocol": {},
	"providers/watchdog/agent":    {},
	"providers/watchdog/host":     {"golang.org/x/sys/unix"},
	"cmd/nodefence-agent":         {"golang.org/x/sys/unix"},
}

func TestWhoImportsWhom(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", "{{.ImportPath}} {{join .Imports \" \"}}", "./...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	seen := map[string]bool{}
	for _, line := range strings.Split(strings.TrimSpace(string(out)), "\n") {
		fields := strings.Fields(line)
		pkg := strings.TrimPrefix(strings.TrimPrefix(fields[0], module), "/")
		if pkg == "" {
			continue
		}
		seen[pkg] = true
		ours, ok := allowed[pkg]
		if !ok {
			t.Errorf("package %s has no rule: say in this test what it may import", pkg)
			continue
		}
		for _, imported := range fields[1:] {
			if name, ok := strings.CutPrefix(imported, module+"/"); ok {
				if !covered(ours, name) {
					t.Errorf("package %s must not import %s", pkg, name)
				}
				continue
			}
			limits, limited := outside[pkg]
			standard := !strings.Contains(strings.Split(imported, "/")[0], ".")
			if limited && !standard && !slices.ContainsFunc(limits, func(l string) bool { return imported == l || strings.HasPrefix(imported, l+"/") }) {
				t.Errorf("package %s must not import %s", pkg, imported)
			}
		}
	}
	for pkg := range allowed {
		if !seen[pkg] {
			t.Errorf("the rule for package %s is about no package", pkg)
		}
	}
}

func covered(rules []string, name string) bool {
	return slices.ContainsFunc(rules, func(r string) bool {
		below, all := strings.CutSuffix(r, "/...")
		return r == name || all && strings.HasPrefix(name, below+"/")
	})
}

// impure are the standard packages, and the functions of package time, that a
// pure package may not use: time enters as an argument, chance not at all.
var (
	impurePackages = []string{"context", "io/fs", "math/rand", "math/rand/v2", "net", "net/http", "os", "os/exec", "sync", "syscall", "crypto/rand", "unsafe", "log", "log/slog"}
	impureTime     = []string{"Now", "Sleep", "After", "AfterFunc", "Since", "Until", "Tick", "NewTimer", "NewTicker"}
)

func TestFencingIsPure(t *testing.T) {
	files, err := filepath.Glob("fencing/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no files of package fencing: %v", err)
	}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		set := token.NewFileSet()
		f, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range f.Imports {
			if path := strings.Trim(i.Path.Value, `"`); slices.Contains(impurePackages, path) {
				t.Errorf("%s: package fencing must not import %s", set.Position(i.Pos()), path)
			}
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && x.Name == "time" && slices.Contains(impureTime, n.Sel.Name) {
					t.Errorf("%s: package fencing must not use time.%s", set.Position(n.Pos()), n.Sel.Name)
				}
			case *ast.GoStmt:
				t.Errorf("%s: package fencing must not start goroutines", set.Position(n.Pos()))
			}
			return true
		})
	}
}

// TestModulesHaveAReason: go.mod says beside each module that we import what it is for.
func TestModulesHaveAReason(t *testing.T) {
	body, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(body), "\nrequire (\n")
	direct, _, _ := strings.Cut(rest, "\n)")
	for _, line := range strings.Split(direct, "\n") {
		if _, reason, _ := strings.Cut(line, " // "); reason == "" {
			t.Errorf("go.mod does not say what this is for:%s", line)
		}
	}
}
