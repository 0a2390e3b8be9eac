package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/nodefence/nodefence/test/controlplane"
)

// TestTableIsCurrent checks that each edit matches the current code exactly once, so that the
// table does not become outdated between runs of `make mutations`.
func TestTableIsCurrent(t *testing.T) {
	root, err := controlplane.Root()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutations {
		for _, e := range m.edits {
			body, err := os.ReadFile(filepath.Join(root, e.file))
			if err != nil {
				t.Errorf("%s, %s: %v", m.rule, m.what, err)
				continue
			}
			if n := bytes.Count(body, []byte(e.old)); n != 1 {
				t.Errorf("%s, %s: %s has %d matches for %q, want 1", m.rule, m.what, e.file, n, e.old)
			}
		}
	}
}

// TestEveryMutationHasAResult checks that results.md names an existing test for each mutation. A
// mutation without a row may never have run.
func TestEveryMutationHasAResult(t *testing.T) {
	root, err := controlplane.Root()
	if err != nil {
		t.Fatal(err)
	}
	recorded, err := recordedTests(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutations {
		name := m.rule + " " + m.what
		if _, ok := recorded[name]; !ok {
			t.Errorf("results.md names no existing test; add the row from: go run ./test/mutations -only %q", name)
		}
		delete(recorded, name)
	}
	for name := range recorded {
		t.Errorf("results.md has a row for %q, which is not a mutation", name)
	}
}
