package scenario

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestParseRefusesWithPlace(t *testing.T) {
	for file, want := range map[string]string{
		"# why\n----\n":        "line 2: the transcript has no commands before it",
		"run 1m\n\nrun 2m\n":   "line 3: the last commands are not followed by ----",
		"run 1m\n----\n\nrun ": "line 4: the last commands are not followed by ----",
		"run 1m\n----\n\n# " + strings.Repeat("x", maxLine): "line 4 is longer than 8388608 bytes",
	} {
		if _, err := Parse(strings.NewReader(file)); err == nil || err.Error() != want {
			t.Errorf("%.40q: %v, want %s", file, err, want)
		}
	}
}

// TestParseGrowsWithSize: what is read takes memory in proportion to its length, also where no step ends.
func TestParseGrowsWithSize(t *testing.T) {
	for _, line := range []string{"# a comment\n", "run 1m\n"} {
		file := strings.Repeat(line, 100_000) + "show\n----\n"
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		steps, err := Parse(strings.NewReader(file))
		runtime.ReadMemStats(&after)
		if err != nil || len(steps) != 1 || len(steps[0].Comment)+len(steps[0].Commands) != len(file)-len("----\n") {
			t.Fatalf("%d steps, %v", len(steps), err)
		}
		if took := after.TotalAlloc - before.TotalAlloc; took > 20*uint64(len(file)) {
			t.Errorf("%d bytes took %d of memory", len(file), took)
		}
	}
}

// TestStoriesEnd: a few words can ask for a story that takes years to play, and are refused.
func TestStoriesEnd(t *testing.T) {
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
			t.Errorf("%.40q: %v, want %s", commands, err, want)
		}
	}
}
