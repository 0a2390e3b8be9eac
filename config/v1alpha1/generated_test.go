//go:build integration

package v1alpha1_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestGeneratedFilesAreCurrent runs the generators of `make generate` into a temporary directory, and compares the
// results.
func TestGeneratedFilesAreCurrent(t *testing.T) {
	out := t.TempDir()
	for _, args := range [][]string{
		{"object", "paths=./config/v1alpha1", "output:object:dir=" + out},
		{"crd", "paths=./config/v1alpha1", "output:crd:dir=" + out},
	} {
		cmd := exec.CommandContext(t.Context(), "go", append([]string{"run", "sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0"}, args...)...)
		cmd.Dir = "../.."
		if text, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, text)
		}
	}
	files := []string{"zz_generated.deepcopy.go", crdFile, machineCRDFile, requestCRDFile}
	for _, file := range files {
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		want, err := os.ReadFile(filepath.Join(out, filepath.Base(file)))
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(string(want), string(got)); d != "" {
			t.Errorf("%s is out of date; run `make generate`: -want +got\n%s", file, d)
		}
	}
	made, err := os.ReadDir(out)
	if err != nil || len(made) != len(files) {
		t.Errorf("controller-gen wrote %d files, want %d; error %v", len(made), len(files), err)
	}
}
