package promises

import (
	"crypto/sha256"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing/scenario"
)

var (
	changedRule  = regexp.MustCompile(`^(S\d+): \S`)
	changedStory = regexp.MustCompile(`^  ([0-9a-f]{8}) (\S+)$`)
	storyTitle   = regexp.MustCompile(`(?m)^# (\S+)\.txt$`)
	// decision is a line of a transcript about the case. Alerts and answers are words, which may become better.
	decision = regexp.MustCompile(`(?m)^ *\d+:[\d:]+ +case +.*$`)
)

// TestDecisions: each story of that time is decided as it was, or testdata/changed.txt names the rule that has changed.
func TestDecisions(t *testing.T) {
	changed := changes(t)
	all := stories(t)
	for name, steps := range all {
		was, is := play(t, name, steps)
		digest := fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(is, "\n"))))
		excused, listed := changed[name]
		switch difference := firstDifference(was, is); {
		case difference == "" && listed:
			t.Errorf("%s goes as it did: take its line out of testdata/changed.txt", name)
		case difference != "" && excused != digest:
			t.Errorf("%s goes another way:\n%s\nIf a wrong result is corrected, say so in CHANGELOG.md, and below its rule in testdata/changed.txt:\n  %s %s",
				name, difference, digest, name)
		}
	}
	for name := range changed {
		if all[name] == nil {
			t.Errorf("testdata/changed.txt has %s, and there is no such story", name)
		}
	}
}

// changes gives the digest of each story that goes another way on purpose, by its name.
func changes(t *testing.T) map[string]string {
	t.Helper()
	rules, err := os.ReadFile("../../docs/safety.md")
	if err != nil {
		t.Fatal(err)
	}
	digests := map[string]string{}
	named := false
	for _, line := range lines(t, "testdata/changed.txt") {
		rule := changedRule.FindStringSubmatch(line)
		story := changedStory.FindStringSubmatch(line)
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
			named = false
		case rule != nil && strings.Contains(string(rules), "\n| "+rule[1]+" |"):
			named = true
		case story != nil && named:
			digests[story[2]] = story[1]
		default:
			t.Fatalf("testdata/changed.txt: %q is neither a rule of docs/safety.md with what has changed, nor a story below one", line)
		}
	}
	return digests
}

// stories gives the steps of each scenario file of that time, by its name.
func stories(t *testing.T) map[string][]scenario.Step {
	t.Helper()
	steps, err := scenario.Parse(strings.NewReader(strings.Join(lines(t, "testdata/scenarios/all.txt"), "\n")))
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][]scenario.Step{}
	name := ""
	for _, s := range steps {
		if m := storyTitle.FindStringSubmatch(s.Comment); m != nil {
			name = m[1]
		}
		all[name] = append(all[name], s)
	}
	if len(all) < 150 {
		t.Fatalf("only %d stories", len(all))
	}
	return all
}

// play gives the decisions that a story has recorded, and those that are made now.
func play(t *testing.T, name string, steps []scenario.Step) (was, is []string) {
	t.Helper()
	w := scenario.New()
	for _, s := range steps {
		got, err := w.Exec(s.Commands)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		was = append(was, decision.FindAllString(s.Recorded, -1)...)
		is = append(is, decision.FindAllString(got, -1)...)
	}
	return was, is
}

func firstDifference(was, is []string) string {
	at := func(lines []string, i int) string {
		if i < len(lines) {
			return lines[i]
		}
		return "  nothing more"
	}
	for i := range max(len(was), len(is)) {
		if at(was, i) != at(is, i) {
			return fmt.Sprintf("was %s\nis  %s", at(was, i), at(is, i))
		}
	}
	return ""
}

// TestJournals: each decision that was recorded then is the same when it is made again. replay names the rule of one that is not.
func TestJournals(t *testing.T) {
	for _, file := range files(t, "journals/*.yaml") {
		if code, out, errs := nodefence(t, "replay", absolute(t, file)); code != 0 {
			t.Errorf("%s:\n%s%s", file, out, errs)
		}
	}
}
