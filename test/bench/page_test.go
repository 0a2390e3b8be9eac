package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPublishedTablesAreWrittenOnce(t *testing.T) {
	docs := t.TempDir()
	if err := os.CopyFS(docs, os.DirFS("../../docs")); err != nil {
		t.Fatal(err)
	}
	var results []result
	for _, p := range parts() {
		results = append(results, result{part: p, rows: []row{{what: "new row of " + p.name}}})
	}
	page := filepath.Join(docs, "performance.md")
	if err := writePages(page, results, "a test host"); err != nil {
		t.Fatal(err)
	}
	var text []byte
	for _, path := range []string{page, filepath.Join(docs, measurementsPage)} {
		body, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, body...)
	}
	if got, want := strings.Count(string(text), "a test host"), strings.Count(string(text), "<!-- measured: "); got != want || got == 0 {
		t.Errorf("got %d new tables, want all %d of the pages, and at least one", got, want)
	}
	for _, r := range results {
		want := strings.Count(string(text), marker(r.part.name))
		if got := strings.Count(string(text), r.rows[0].what); got != want {
			t.Errorf("got %d tables for %s, want %d", got, r.part.name, want)
		}
	}
}
