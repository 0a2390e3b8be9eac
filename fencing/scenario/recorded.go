package scenario

import (
	"errors"
	"fmt"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// lineLength is how long a line with what was given gets before another one begins.
const lineLength = 150

// Watch has each decision told to see, with what it was made from.
func (w *World) Watch(observer func(journal.Input, fencing.Decision)) { w.observer = observer }

// cmdRecorded begins a decision that was recorded elsewhere; its words are for people.
func (w *World) cmdRecorded(a *args) {
	w.given = &journal.Input{}
	a.words = nil
	a.values = nil
}

// cmdGiven takes a part of what the decision was made from, as JSON.
func (w *World) cmdGiven(a *args) {
	what, text, _ := strings.Cut(a.line, " ")
	a.words = nil
	a.values = nil
	if w.given == nil {
		a.fail(errors.New("the command recorded must come first"))
		return
	}
	switch what {
	case "policy":
		a.fail(journal.Decode([]byte(text), &w.given.Policy))
	case "case":
		a.fail(journal.Decode([]byte(text), &w.given.Case))
	case "observation":
		a.fail(journal.Decode([]byte(text), &w.given.Observation))
	default:
		a.fail(fmt.Errorf("given takes policy, case or observation, not %q", what))
	}
}

// cmdDecide makes the decision and says what comes of it.
func (w *World) cmdDecide(a *args) {
	if w.given == nil {
		a.fail(errors.New("the commands recorded and given must come first"))
		return
	}
	if errs := w.given.Policy.Validate(); len(errs) > 0 {
		a.fail(errs[0])
		return
	}
	w.printf("case    %s", journal.OutcomeOf(w.given.Decide()))
}

// Recorded gives a decision as a scenario file, which says what came of it when it was
// made. title is its first line: why that was right, or wrong.
//
//nolint:gocritic // a decision is a value
func Recorded(title string, d journal.Decision) (string, error) {
	given, err := Given(title, d.Input)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%sdecide\n%s\n  0:00  case    %s\n", given, separator, d.Outcome), nil
}

// Given gives what a decision is made from as the commands that begin it, or a story (live-on). title is the first line of
// the file.
func Given(title string, i journal.Input) (string, error) {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n", strings.Join(strings.Fields(title), " "))
	fmt.Fprintf(&b, "recorded %s\n", i.Observation.Now.UTC().Format("2006-01-02T15:04:05Z"))
	for _, part := range []struct {
		name  string
		value any
	}{{"policy", i.Policy}, {"case", i.Case}, {"observation", i.Observation}} {
		if part.name == "case" && i.Case.State == fencing.NoCase {
			continue
		}
		lines, err := journal.Lines(part.value, lineLength)
		if err != nil {
			return "", fmt.Errorf("write the %s: %w", part.name, err)
		}
		for _, line := range lines {
			fmt.Fprintf(&b, "given %s %s\n", part.name, line)
		}
	}
	return b.String(), nil
}
