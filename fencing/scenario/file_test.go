package scenario

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestParseErrorsNameTheLine(t *testing.T) {
	for file, want := range map[string]string{
		"# why\n----\n":        "line 2: the transcript has no commands before it",
		"run 1m\n\nrun 2m\n":   "line 3: the last commands are not followed by ----",
		"run 1m\n----\n\nrun ": "line 4: the last commands are not followed by ----",
		"run 1m\n----\n\n# " + strings.Repeat("x", maxLine): "line 4 is longer than 8388608 bytes",
	} {
		if _, err := Parse(strings.NewReader(file)); err == nil || err.Error() != want {
			t.Errorf("%.40q: got error %v, want %s", file, err, want)
		}
	}
}

// TestParseGrowsWithSize checks that Parse allocates memory in proportion to the input, even for one very long step.
func TestParseGrowsWithSize(t *testing.T) {
	for _, line := range []string{"# a comment\n", "run 1m\n"} {
		file := strings.Repeat(line, 100_000) + "show\n----\n"
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		steps, err := Parse(strings.NewReader(file))
		runtime.ReadMemStats(&after)
		if err != nil || len(steps) != 1 || len(steps[0].Comment)+len(steps[0].Commands) != len(file)-len("----\n") {
			t.Fatalf("got %d steps and error %v, want one step with the whole input", len(steps), err)
		}
		if took := after.TotalAlloc - before.TotalAlloc; took > 20*uint64(len(file)) {
			t.Errorf("parsing %d bytes allocated %d, want at most 20 times the input", len(file), took)
		}
	}
}

// TestScenarioLimits checks that a scenario's duration and nodes are limited, because a short file could otherwise take
// years to run.
func TestScenarioLimits(t *testing.T) {
	crowd := ""
	for i := range maxNodes {
		crowd += fmt.Sprintf("another m%d\n", i)
	}
	for commands, want := range map[string]string{
		"run 1m\nrun 8784h\n":     "a scenario can last at most 366 days",
		"another n2\nrun 5000h\n": "a scenario can last at most 366 days",
		"run 2562047h\n":          "a scenario can last at most 366 days",
		crowd:                     "a scenario can have at most 20 nodes",
	} {
		if _, err := New().Exec(commands); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got error %v, want %s", commands, err, want)
		}
	}
}
