package alerts

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

const (
	runbookPage = "../../docs/operations.md"
	heldPage    = "../../docs/manual/6-held.md"
	reasonsPage = "../../docs/reasons.md"
)

// runbookSections gives the page's text about each alert.
func runbookSections(t *testing.T) map[string]string {
	t.Helper()
	sections := map[string]string{}
	for _, part := range strings.Split(read(t, runbookPage), "\n### ")[1:] {
		name, text, _ := strings.Cut(part, "\n")
		text, _, _ = strings.Cut(text, "\n## ")
		sections[name] = text
	}
	return sections
}

// TestRunbook: each section is about an alert, and answers the same questions in the same order.
func TestRunbook(t *testing.T) {
	all := alerts(t)
	for name, text := range runbookSections(t) {
		if !slices.ContainsFunc(all, func(a alert) bool { return a.Alert == name }) {
			t.Errorf("%s is no alert", name)
		}
		for _, question := range []string{"Means", "How bad", "Look", "Do", "Do not"} {
			_, rest, found := strings.Cut(text, "\n* **"+question+"**")
			if !found {
				t.Fatalf("%s: %q is missing, or not in its place", name, question)
			}
			text = "\n" + rest
		}
	}
}

// noHold are reasons of verdicts that never name a hold. A case with the verdict WordRefuted is held for Contradiction.
var noHold = []string{string(fencing.ReasonProvedOff), string(fencing.ReasonConfirmedOff), string(fencing.ReasonEnded), string(fencing.ReasonWordRefuted)}

// TestRunbookHasEachHold: whatever a case can be held for is in the table, once, with the
// severity that people are told of it with.
func TestRunbookHasEachHold(t *testing.T) {
	_, table, found := strings.Cut(read(t, heldPage), "\n## What to do tonight\n")
	if !found {
		t.Fatal("there is no table")
	}
	severities := map[string]string{}
	for _, row := range regexp.MustCompile(`(?m)^\| (\w+) \| (\[.*?\)) \| `).FindAllStringSubmatch(table, -1) {
		for _, l := range regexp.MustCompile(`\[(\w+)\]\(\.\./reasons\.md#(\w+)\)`).FindAllStringSubmatch(row[2], -1) {
			if severities[l[1]] != "" || l[2] != strings.ToLower(l[1]) {
				t.Errorf("%s is there twice, or leads to %s", l[1], l[2])
			}
			severities[l[1]] = row[1]
		}
	}
	holds := 0
	for _, part := range strings.Split(read(t, reasonsPage), "\n## ")[1:] {
		if !strings.HasPrefix(part, "Reasons of verdicts\n") && !strings.HasPrefix(part, "Reasons of holds ") {
			continue
		}
		for _, h := range regexp.MustCompile(`(?m)^### (\w+)$`).FindAllStringSubmatch(part, -1) {
			if slices.Contains(noHold, h[1]) {
				continue
			}
			holds++
			hold := fencing.Hold{Reason: fencing.Reason(h[1])}
			if want := strings.ToLower(hold.Alert(time.Time{}).Severity.String()); severities[h[1]] != want {
				t.Errorf("%s has the severity %q in %s; people are told of it as %s", h[1], severities[h[1]], heldPage, want)
			}
		}
	}
	if holds < 40 || len(severities) != holds {
		t.Errorf("%d reasons to hold a case, %d in the table", holds, len(severities))
	}
}
