package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// outcome matches a documented result, its time, and the scenario that shows it.
var outcome = regexp.MustCompile(`\[(tainted|held|closed) after (\d+:\d\d)\]\(([^)]+)\)`)

// TestCauses compares the times in docs/evaluation/failure-types.md with the linked scenarios, which fencing.TestScenarios runs.
func TestCauses(t *testing.T) {
	page, err := os.ReadFile("docs/evaluation/failure-types.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	for _, row := range strings.Split(string(page), "\n") {
		cells := strings.Split(row, " | ")
		if len(cells) != 4 || strings.HasPrefix(row, "| Failure |") {
			continue
		}
		rows++
		claims := outcome.FindAllStringSubmatch(cells[3], -1)
		if len(claims) == 0 {
			t.Errorf("no scenario is linked in the row %s", cells[0])
		}
		for _, c := range claims {
			transcript, err := os.ReadFile(filepath.Join("docs", "evaluation", c[3]))
			if err != nil {
				t.Fatal(err)
			}
			if !happens(string(transcript), c[2], c[1]) {
				t.Errorf("%s: nothing is %s at %s in %s", cells[0], c[1], c[2], c[3])
			}
		}
	}
	if rows < 12 {
		t.Errorf("got %d rows, want at least 12", rows)
	}
}

// happens reports whether a transcript has the given result at the given time.
func happens(transcript, at, what string) bool {
	for _, line := range strings.Split(transcript, "\n") {
		if time, rest, _ := strings.Cut(strings.TrimSpace(line), " "); time == at && strings.Contains(strings.ToLower(rest), what) {
			return true
		}
	}
	return false
}
