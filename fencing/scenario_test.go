package fencing_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/nodefence/nodefence/fencing/scenario"
)

const scenarios = "testdata/scenarios"

// TestScenarios runs every scenario and compares its transcript. The -rewrite flag regenerates the transcripts. Commit
// them only if you understand every changed line.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, scenarios, func(t *testing.T, path string) {
		w := scenario.New()
		datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string {
			words := []string{d.Cmd}
			for _, a := range d.CmdArgs {
				words = append(words, a.String())
			}
			out, err := w.Exec(strings.Join(words, " ") + "\n" + d.Input)
			if err != nil {
				return out + "error: " + err.Error() + "\n"
			}
			return out
		})
	})
}

// TestScenarioFiles checks that every scenario starts with a comment that justifies its outcome, fits on a screen, and
// has no failing command. The program's own parser must produce the same transcript as datadriven.
func TestScenarioFiles(t *testing.T) {
	files, err := filepath.Glob(scenarios + "/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, path := range files {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.HasPrefix(text, []byte("# ")) {
				t.Error("the first line must be a comment that explains why the outcome is right")
			}
			if lines := bytes.Count(text, []byte("\n")); lines > 70 {
				t.Errorf("got %d lines, want at most 70", lines)
			}
			if bytes.Contains(text, []byte("\nerror: ")) {
				t.Error("a command failed")
			}
			var out strings.Builder
			same, err := scenario.Run(bytes.NewReader(text), &out)
			if err != nil || !same {
				t.Errorf("scenario.Run: got same = %t and error %v, want the same transcript\n%s", same, err, out.String())
			}
		})
	}
}
