package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

const scenarioText = "# why\nmachine loses-power\nrun 2m\n----\n"

func TestSimulate(t *testing.T) {
	out, _, err := run(t, "simulate", clitest.File(t, "story.txt", scenarioText))
	if err != nil || !strings.HasPrefix(out, scenarioText) || !strings.Contains(out, "Tainted") {
		t.Errorf("got error %v, want the scenario and a transcript with a taint\n%s", err, out)
	}
	again, _, err := run(t, "simulate", "--verify", clitest.File(t, "again.txt", out))
	if err != nil || again != out {
		t.Errorf("--verify of the output: got error %v, want the same output\n%s", err, again)
	}
	other := strings.Replace(out, "Tainted", "Closed", 1)
	if _, errs, err := run(t, "simulate", "--verify", clitest.File(t, "other.txt", other)); clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, "differs from the transcript") {
		t.Errorf("another transcript: got error %v, want findings about the difference\n%s", err, errs)
	}
	if _, _, err := run(t, "simulate", clitest.File(t, "other.txt", other)); err != nil {
		t.Errorf("without --verify: got error %v, want none", err)
	}
	for name, text := range map[string]string{"unknown command": "machine flies\n----\n", "no transcript": "run 1m\n"} {
		if _, _, err := run(t, "simulate", clitest.File(t, "bad.txt", text)); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "bad.txt") {
			t.Errorf("%s: got error %v, want a failure that names the file", name, err)
		}
	}
	for _, text := range []string{"", "# only a comment\n"} {
		if _, _, err := run(t, "simulate", "--verify", clitest.File(t, "empty.txt", text)); clitest.ExitStatus(err) != cli.ExitFailure {
			t.Errorf("--verify of %q: got error %v, want a failure", text, err)
		}
	}
	if _, _, err := run(t, "simulate", filepath.Join(t.TempDir(), "missing")); clitest.ExitStatus(err) != cli.ExitFailure {
		t.Errorf("missing file: got error %v, want status 1", err)
	}
}

// TestSimulateSeed checks that a generated scenario can be saved and reproduced.
func TestSimulateSeed(t *testing.T) {
	scenarioText, errs, err := run(t, "simulate", "--seed", "7")
	if err != nil || errs != "" || !strings.HasPrefix(scenarioText, "# Generated from seed 7.") {
		t.Fatalf("got error %v, want a scenario generated from seed 7\n%s\n%s", err, errs, scenarioText)
	}
	if other, _, _ := run(t, "simulate", "--seed", "8"); other == scenarioText {
		t.Error("seeds 7 and 8 generate the same scenario")
	}
	if _, errs, err := run(t, "simulate", "--verify", clitest.File(t, "story.txt", scenarioText)); err != nil {
		t.Errorf("--verify: got error %v, want none\n%s", err, errs)
	}
	if _, _, err := run(t, "simulate", "--seed", "7", clitest.File(t, "story.txt", scenarioText)); clitest.ExitStatus(err) != cli.ExitFailure {
		t.Errorf("a seed and a file: got error %v, want status 1", err)
	}
}

// TestScenarioPage checks that docs/scenarios.md describes every command, and that its example is correct.
func TestScenarioPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/scenarios.md")
	if err != nil {
		t.Fatal(err)
	}
	code, err := os.ReadFile("../../fencing/scenario/commands.go")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile(`"([a-z]+)": +\(\*World\)`).FindAllSubmatch(code, -1)
	if len(commands) < 15 {
		t.Fatalf("found %d commands, want at least 15", len(commands))
	}
	for _, m := range commands {
		if !strings.Contains(string(page), "| `"+string(m[1])) && !strings.Contains(string(page), "`"+string(m[1])+"`") {
			t.Errorf("docs/scenarios.md does not explain %s", m[1])
		}
	}
	example := regexp.MustCompile(`(?m)^    # The machine(?s:.*?)\n\n`).FindString(string(page))
	example = strings.ReplaceAll(strings.ReplaceAll(example, "\n    ", "\n"), "    #", "#")
	if _, _, err := run(t, "simulate", "--verify", clitest.File(t, "page.txt", example)); err != nil || example == "" {
		t.Errorf("the page's example: %v\n%s", err, example)
	}
}
