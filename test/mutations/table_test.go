package main

import (
	"testing"

	"github.com/nodefence/nodefence/test/internal/programs"
)

// TestTableIsCurrent checks that each edit matches the current code exactly once, so that the
// table does not become outdated between runs of `make mutations`.
func TestTableIsCurrent(t *testing.T) {
	root, err := programs.Root()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutations {
		if _, err := edited(root, m.edits); err != nil {
			t.Errorf("%s: %v", m.name(), err)
		}
	}
}

// TestEveryMutationHasAResult checks that results.md names an existing test for each mutation. A
// mutation without a row may never have run.
func TestEveryMutationHasAResult(t *testing.T) {
	root, err := programs.Root()
	if err != nil {
		t.Fatal(err)
	}
	recorded, err := recordedTests(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range alsoInCheck {
		if _, ok := recorded[name]; !ok {
			t.Errorf("alsoInCheck names %q, which is not a mutation", name)
		}
	}
	for _, m := range mutations {
		name := m.name()
		if _, ok := recorded[name]; !ok {
			t.Errorf("results.md names no existing test; add the row from: go run ./test/mutations -only %q", name)
		}
		delete(recorded, name)
	}
	for name := range recorded {
		t.Errorf("results.md has a row for %q, which is not a mutation", name)
	}
}
