package main

import (
	"os"
	"path/filepath"
	"testing"
)

// TestOnlyTheSelectedMutationIsActive builds a small module, in which each mutation breaks one test or none.
func TestOnlyTheSelectedMutationIsActive(t *testing.T) {
	tree := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module example\n",
		"a.go": `package a
const limit = 3
func within(n int) (ok bool) { ok = n <= limit; return }
func count(n *int) { *n += 1 }
`,
		"a_test.go": `package a
import "testing"
func TestAtLimit(t *testing.T) { if !within(3) { t.Fail() } }
func TestAboveLimit(t *testing.T) { if within(4) { t.Fail() } }
func TestCount(t *testing.T) { var n int; if count(&n); n != 1 { t.Fail() } }
`,
	} {
		if err := os.WriteFile(filepath.Join(tree, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	breaks := func(test, old, mutated string) mutation {
		return mutation{what: test, edits: []edit{{"a.go", old, mutated}}}
	}
	unmutated, mutants, err := prepare(tree, []mutation{
		breaks("TestAtLimit", "n <= limit", "n < limit"),
		breaks("TestAboveLimit", "n <= limit", "true"),
		breaks("TestAboveLimit", "limit = 3", "limit = 4"),
		breaks("TestCount", "*n += 1", ""),
		breaks("", "*n += 1", "*n++"),
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range append(mutants, mutant{build: unmutated}) {
		if failed, out, err := m.test(t.Context(), suite{args: []string{"./"}}); err != nil || failed != m.what {
			t.Errorf("%q: got the failed test %q and error %v, want %q\n%s", m.edits, failed, err, m.what, out)
		}
	}
}
