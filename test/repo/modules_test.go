package repo

import (
	"encoding/json"
	"os/exec"
	"testing"
)

// required returns the versions that the go.mod in dir requires, by module.
func required(t *testing.T, dir string) map[string]string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "-C", dir, "mod", "edit", "-json").Output()
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Require []struct{ Path, Version string }
	}
	err = json.Unmarshal(out, &file)
	if err != nil || len(file.Require) == 0 {
		t.Fatalf("%s requires nothing (%v)", dir, err)
	}
	versions := map[string]string{}
	for _, r := range file.Require {
		versions[r.Path] = r.Version
	}
	return versions
}

// TestModulesAgree checks that the nested modules use the main module's dependency versions. One different version
// recompiles everything that depends on it, which takes minutes for client-go.
func TestModulesAgree(t *testing.T) {
	t.Chdir(root)
	ours := required(t, ".")
	for _, dir := range []string{"test/controlplane/binaries", "test/controlplane/cloudprovider", "test/deploy"} {
		for path, version := range required(t, dir) {
			if want, shared := ours[path]; shared && version != want {
				t.Errorf("%s/go.mod has %s %s, and go.mod %s: make them the same", dir, path, version, want)
			}
		}
	}
}
