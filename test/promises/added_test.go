package promises

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestNoAccidentalExports fails for an exported name outside internal that is neither in a
// baseline nor in testdata/added.txt. Each such name has to be supported permanently.
func TestNoAccidentalExports(t *testing.T) {
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "run", "test/promises/gen.go", dir, "./cmd/...", "./config/...", "./controller/...", "./fencing/...", "./providers/...")
	cmd.Dir = "../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("gen.go: %v\n%s", err, out)
	}
	generated, err := filepath.Glob(filepath.Join(dir, "*.go.txt"))
	if err != nil || len(generated) == 0 {
		t.Fatalf("gen.go wrote no files: %v", err)
	}
	unlisted := exportedNames(t, generated)
	for name := range exportedNames(t, files(t, "api/*.go.txt")) {
		delete(unlisted, name)
	}
	for _, name := range lines(t, "testdata/added.txt") {
		if name == "" || strings.HasPrefix(name, "#") {
			continue
		}
		if !unlisted[name] {
			t.Errorf("testdata/added.txt lists %s, which is not a new exported name", name)
		}
		delete(unlisted, name)
	}
	if len(unlisted) > 0 {
		t.Errorf("These names are newly exported. Unexport them, move them under internal, or add them to testdata/added.txt:\n%s",
			strings.Join(slices.Sorted(maps.Keys(unlisted)), "\n"))
	}
}

// exportedNames returns the names that files written by gen.go use, in the form
// "controller/kube.Cluster.Nodes".
func exportedNames(t *testing.T, generated []string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, file := range generated {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if _, label, ok := strings.Cut(line, "} // "); ok {
				_, name, _ := strings.Cut(strings.Fields(label)[0], ".")
				names[packageOf(file)+"."+name] = true
			}
		}
	}
	return names
}

// packageOf returns the directory of the package that a file written by gen.go describes.
func packageOf(file string) string {
	return strings.ReplaceAll(strings.TrimSuffix(filepath.Base(file), ".go.txt"), "_", "/")
}
