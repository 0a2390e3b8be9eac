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
	changedRule     = regexp.MustCompile(`^(S\d+): \S`)
	changedScenario = regexp.MustCompile(`^  ([0-9a-f]{8}) (\S+)$`)
	scenarioTitle   = regexp.MustCompile(`(?m)^# (\S+)\.txt$`)
	// decision matches a transcript line about the case. Alerts and answers are excluded, because their wording may
	// change.
	decision = regexp.MustCompile(`(?m)^ *\d+:[\d:]+ +case +.*$`)
)

// TestDecisions checks that each baseline scenario leads to the recorded decisions, unless testdata/changed.txt lists
// it under the rule that changed.
func TestDecisions(t *testing.T) {
	changed := changes(t)
	all := baselineScenarios(t)
	for name, steps := range all {
		was, is := runScenario(t, name, steps)
		digest := fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(is, "\n"))))
		excused, listed := changed[name]
		switch difference := firstDifference(was, is); {
		case difference == "" && listed:
			t.Errorf("%s matches the baseline: remove its line from testdata/changed.txt", name)
		case difference != "" && excused != digest:
			t.Errorf("%s differs from the baseline:\n%s\nIf this corrects a wrong result, describe it in CHANGELOG.md, and add this line below its rule in testdata/changed.txt:\n  %s %s",
				name, difference, digest, name)
		}
	}
	for name := range changed {
		if all[name] == nil {
			t.Errorf("testdata/changed.txt lists %s, but there is no such scenario", name)
		}
	}
}

// changes returns the digest of each scenario that intentionally differs from the baseline, by name.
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
		entry := changedScenario.FindStringSubmatch(line)
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
			named = false
		case rule != nil && strings.Contains(string(rules), "\n| "+rule[1]+" |"):
			named = true
		case entry != nil && named:
			digests[entry[2]] = entry[1]
		default:
			t.Fatalf("testdata/changed.txt: got %q, want a rule of docs/safety.md with a description of the change, or a scenario below one", line)
		}
	}
	return digests
}

// baselineScenarios returns the steps of each baseline scenario, by name.
func baselineScenarios(t *testing.T) map[string][]scenario.Step {
	t.Helper()
	steps, err := scenario.Parse(strings.NewReader(strings.Join(lines(t, "testdata/scenarios/all.txt"), "\n")))
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][]scenario.Step{}
	name := ""
	for _, s := range steps {
		if m := scenarioTitle.FindStringSubmatch(s.Comment); m != nil {
			name = m[1]
		}
		all[name] = append(all[name], s)
	}
	if len(all) < 150 {
		t.Fatalf("got %d scenarios, want at least 150", len(all))
	}
	return all
}

// runScenario runs a scenario, and returns its recorded and its current decisions.
func runScenario(t *testing.T, name string, steps []scenario.Step) (was, is []string) {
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

// TestJournals checks that replaying each baseline journal reproduces its decisions. For a difference, replay names
// the rule.
func TestJournals(t *testing.T) {
	for _, file := range files(t, "journals/*.yaml") {
		if code, out, errs := nodefence(t, "replay", absolute(t, file)); code != 0 {
			t.Errorf("replay %s failed:\n%s%s", file, out, errs)
		}
	}
}
