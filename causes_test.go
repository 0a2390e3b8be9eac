package nodefence

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// outcome is a cell's claim: what is so after which time, and the story that plays it.
var outcome = regexp.MustCompile(`\[(tainted|held|closed) after (\d+:\d\d)\]\(([^)]+)\)`)

// TestCauses holds the times of docs/causes.md to the stories that it links. What happens in those is
// held to the code by fencing.TestScenarios.
func TestCauses(t *testing.T) {
	page, err := os.ReadFile("docs/causes.md")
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
			t.Errorf("no story plays the row %s", cells[0])
		}
		for _, c := range claims {
			story, err := os.ReadFile(filepath.Join("docs", c[3]))
			if err != nil {
				t.Fatal(err)
			}
			if !happens(string(story), c[2], c[1]) {
				t.Errorf("%s: nothing is %s at %s in %s", cells[0], c[1], c[2], c[3])
			}
		}
	}
	if rows < 12 {
		t.Errorf("only %d rows", rows)
	}
}

// happens tells whether a transcript has a line at that time with what became of the case.
func happens(story, at, what string) bool {
	for _, line := range strings.Split(story, "\n") {
		if time, rest, _ := strings.Cut(strings.TrimSpace(line), " "); time == at && strings.Contains(strings.ToLower(rest), what) {
			return true
		}
	}
	return false
}
