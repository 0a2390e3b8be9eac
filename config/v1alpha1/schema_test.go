package v1alpha1_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"
)

const (
	crdFile        = "../crd/nodefence.io_fencingcases.yaml"
	machineCRDFile = "../crd/nodefence.io_fencingmachines.yaml"
	requestCRDFile = "../crd/nodefence.io_fencingrequests.yaml"
)

// version is the part of a CRD version that the tests inspect.
type version struct {
	AdditionalPrinterColumns []struct{ Name, JSONPath string }
	Schema                   struct {
		OpenAPIV3Schema map[string]any `json:"openAPIV3Schema"`
	}
}

func readCRD(t *testing.T, file string) version {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var crd struct{ Spec struct{ Versions []version } }
	if err := yaml.Unmarshal(data, &crd); err != nil {
		t.Fatal(err)
	}
	return crd.Spec.Versions[0]
}

func columns(t *testing.T, file string) []string {
	t.Helper()
	var names []string
	for _, c := range readCRD(t, file).AdditionalPrinterColumns {
		names = append(names, c.Name)
	}
	return names
}

// schemaAt returns the schema of a FencingCase field.
func schemaAt(t *testing.T, path ...string) map[string]any {
	t.Helper()
	at := readCRD(t, crdFile).Schema.OpenAPIV3Schema
	for _, name := range path {
		next, _ := at["properties"].(map[string]any)
		if name == "items" {
			next = at
		}
		var ok bool
		if at, ok = next[name].(map[string]any); !ok {
			t.Fatalf("the schema has no %s in %q", name, path)
		}
	}
	return at
}

// TestSchemaPrunesUnknownFields checks that the schemas let the API server prune unknown fields.
func TestSchemaPrunesUnknownFields(t *testing.T) {
	for _, file := range []string{crdFile, machineCRDFile, requestCRDFile} {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, loose := range []string{"x-kubernetes-preserve-unknown-fields", "additionalProperties", "x-kubernetes-embedded-resource"} {
			if bytes.Contains(data, []byte(loose)) {
				t.Errorf("the schema in %s has %s, which preserves unknown fields", file, loose)
			}
		}
	}
}

// TestGeneratedFilesAreCurrent runs the generators of `make generate` into a temporary directory, and compares the
// results.
func TestGeneratedFilesAreCurrent(t *testing.T) {
	if testing.Short() {
		t.Skip("builds controller-gen; skipped with -short")
	}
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

// TestPageIsComplete checks that docs/cases.md or the manual explains every state, verdict and column of a case.
func TestPageIsComplete(t *testing.T) {
	var page []byte
	for _, name := range []string{"../../docs/cases.md", "../../docs/manual/1-overview.md"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		page = append(page, text...)
	}
	var words []string
	for _, at := range [][]string{{"status", "state"}, {"status", "verdict", "kind"}} {
		for _, v := range schemaAt(t, at...)["enum"].([]any) {
			words = append(words, "| `"+v.(string)+"` |")
		}
	}
	for _, column := range columns(t, crdFile) {
		words = append(words, "| "+column+" |")
	}
	for _, w := range words {
		if !bytes.Contains(page, []byte("\n"+w)) {
			t.Errorf("neither docs/cases.md nor the manual has a row %s", w)
		}
	}
	if len(words) < 8+7+8 {
		t.Errorf("found %d terms, want at least 23: %q", len(words), words)
	}
}

// TestMachinesPageIsComplete checks that docs/guides/machines.md explains every column of `kubectl get`.
func TestMachinesPageIsComplete(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/machines.md")
	if err != nil {
		t.Fatal(err)
	}
	names := columns(t, machineCRDFile)
	for _, name := range names {
		if !bytes.Contains(page, []byte("\n| "+name+" |")) {
			t.Errorf("docs/guides/machines.md has no row for the column %s", name)
		}
	}
	if len(names) < 5 {
		t.Errorf("found %d columns, want at least 5: %q", len(names), names)
	}
}
