package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func declared(t *testing.T) []test {
	t.Helper()
	tests, err := findTests(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

// compiled caches the steps' patterns, each of which is matched against thousands of names.
var compiled = map[string]*regexp.Regexp{}

func matches(pattern, name string) bool {
	if compiled[pattern] == nil {
		compiled[pattern] = regexp.MustCompile(pattern)
	}
	return compiled[pattern].MatchString(name)
}

// includes reports whether one of the steps runs a test of the main module.
func includes(steps []step, t test) bool {
	return slices.ContainsFunc(steps, func(s step) bool {
		listed := slices.ContainsFunc(s.packages, func(pattern string) bool {
			parent, below := strings.CutSuffix(pattern, "...")
			return pattern == t.pkg || below && strings.HasPrefix(t.pkg+"/", parent)
		})
		return s.module == "" && listed && (t.tag == "" || t.tag == s.tag) &&
			matches(s.run, t.name) && (s.skip == "" || !matches(s.skip, t.name))
	})
}

// TestDailyPlanDetectsEveryMutation checks that `make test` runs each test that results.md names.
func TestDailyPlanDetectsEveryMutation(t *testing.T) {
	page, err := os.ReadFile("../mutations/results.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^\| (S\d+ \| .+?) \| .+? \((Test\w+).*\) \|$`).FindAllStringSubmatch(string(page), -1)
	if len(rows) < 100 {
		t.Fatalf("results.md names only %d tests", len(rows))
	}
	tests := declared(t)
	for _, row := range rows {
		if !slices.ContainsFunc(tests, func(c test) bool { return c.name == row[2] && includes(unit, c) }) {
			t.Errorf("%s: `make test` does not run %s, which detects this mutation", row[1], row[2])
		}
	}
}

// TestEveryTestIsInAPlan fails for a test that no Make target runs, such as one with a misspelled tag.
func TestEveryTestIsInAPlan(t *testing.T) {
	tests := declared(t)
	slow, err := nightly(tests, "")
	if err != nil {
		t.Fatal(err)
	}
	all := slices.Concat(unit, integration(tests), slow)
	if includes(all, test{"./fencing", "TestAddedLater", "unknown"}) {
		t.Error("a test with an unknown tag counts as included")
	}
	for _, c := range tests {
		if !includes(all, c) {
			t.Errorf("no Make target runs %+v", c)
		}
	}
	for name := range strings.SplitSeq(strings.Join([]string{coreScenarios, guides, installations, integrations}, "|"), "|") {
		if !slices.Contains(tests, test{"./test/e2e", name, integrationTag}) {
			t.Errorf("plan.go names %s, which is not an integration test in test/e2e", name)
		}
	}
}

// TestSlowTestsRunInCI checks that each name in slowTests is that of one test, which `make test-integration` runs.
func TestSlowTestsRunInCI(t *testing.T) {
	tests := declared(t)
	for _, name := range slowTests {
		named := slices.DeleteFunc(slices.Clone(tests), func(c test) bool { return c.name != name })
		if len(named) != 1 || includes(unit, named[0]) || !includes(integration(tests), named[0]) {
			t.Errorf("slow.go lists %s: got the tests %+v, want one that only `make test-integration` runs", name, named)
		}
	}
}

// TestEveryScenarioRunsOnce checks that each integration test in test/e2e, including a future one, is in exactly one plan.
func TestEveryScenarioRunsOnce(t *testing.T) {
	tests := append(declared(t), test{"./test/e2e", "TestAddedLater", integrationTag})
	plans := append(parts(tests), part{"make test-integration", integration(tests)})
	for _, c := range tests {
		if c.pkg != "./test/e2e" || c.tag != integrationTag {
			continue
		}
		var by []string
		for _, p := range plans {
			if includes(p.steps, c) {
				by = append(by, p.name)
			}
		}
		if len(by) != 1 {
			t.Errorf("%s is run by %q, want exactly one plan", c.name, by)
		}
	}
}

func TestFuzzPartFindsTheTargets(t *testing.T) {
	steps := fuzz(declared(t))
	if !includes(steps, test{"./config", "FuzzParse", ""}) || !includes(steps, test{"./providers/ipmi", "FuzzParse", ""}) {
		t.Errorf("got %+v, want FuzzParse in both config and ipmi", steps)
	}
}

func TestUnknownPartListsTheParts(t *testing.T) {
	_, err := nightly(nil, "seed")
	for _, p := range parts(nil) {
		if err == nil || !strings.Contains(err.Error(), p.name) {
			t.Errorf("error %v does not list the part %s", err, p.name)
		}
	}
}

func TestWorkflowRunsEveryPart(t *testing.T) {
	workflow, err := os.ReadFile("../../.github/workflows/nightly.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for _, match := range regexp.MustCompile(`nightly PART=(\S+)`).FindAllStringSubmatch(string(workflow), -1) {
		got = append(got, match[1])
	}
	for _, p := range parts(nil) {
		want = append(want, p.name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("nightly.yaml runs the parts %q, want %q", got, want)
	}
}

func TestOnlyTheFreshPartDrawsSeeds(t *testing.T) {
	for name, want := range map[string]bool{"": false, "fresh": true} {
		steps, err := nightly(nil, name)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range steps {
			if got := regexp.MustCompile(`seed[ =]0`).MatchString(s.flags); got != want {
				t.Errorf("PART=%s: got the flags %q, want fresh seeds: %t", name, s.flags, want)
			}
		}
	}
}
