package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEachTableIsWrittenToOnePage(t *testing.T) {
	docs := t.TempDir()
	if err := os.CopyFS(docs, os.DirFS("../../docs")); err != nil {
		t.Fatal(err)
	}
	var results []result
	for _, p := range parts() {
		if p.name != "outage" { // Its results are only printed.
			results = append(results, result{part: p, rows: []row{{what: "new row of " + p.name}}})
		}
	}
	if err := writePages(filepath.Join(docs, "performance.md"), results, "a test host"); err != nil {
		t.Fatal(err)
	}
	var both []byte
	for _, page := range []string{"performance.md", benchmarksPage} {
		text, err := os.ReadFile(filepath.Join(docs, page))
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, text...)
	}
	for _, r := range results {
		if got := strings.Count(string(both), r.rows[0].what); got != 1 {
			t.Errorf("got %d tables for %s, want 1", got, r.part.name)
		}
	}
}
