package providertest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/capture"
)

// Captures replays the files in testdata/captures to a driver, and compares each result with the
// file's verified expectation. also makes further checks, and may be nil.
func Captures(t *testing.T, driver string, factory providers.Factory, also func(*testing.T, capture.Played)) {
	t.Helper()
	files, err := filepath.Glob("testdata/captures/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no captures: %v", err)
	}
	for _, name := range files {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".json"), func(t *testing.T) {
			t.Parallel()
			c, err := capture.Load(name)
			if err != nil {
				t.Fatal(err)
			}
			if c.Right == nil {
				t.Fatal("the capture has no expected result (Capture.Right)")
			}
			p, err := capture.Play(t.Context(), c, providers.Registry{driver: factory})
			if err != nil {
				t.Fatal(err)
			}
			for _, diff := range c.Right.Diff(p) {
				t.Error(diff)
			}
			if also != nil {
				also(t, p)
			}
		})
	}
}
