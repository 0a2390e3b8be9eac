package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// declared returns the packages of the main module, and the packages that declare each test.
func declared(t *testing.T) (packages []string, tests map[string][]string) {
	t.Helper()
	packages, err := listPackages(t.Context(), "../..")
	if err != nil {
		t.Fatal(err)
	}
	tests = map[string][]string{}
	function := regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`)
	for _, pkg := range packages {
		files, err := filepath.Glob(filepath.Join("../..", pkg, "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, match := range function.FindAllStringSubmatch(string(text), -1) {
				tests[match[1]] = append(tests[match[1]], pkg)
			}
		}
	}
	return packages, tests
}

// includes reports whether the plan runs a test of the main module.
func (p plan) includes(pkg, test string) bool {
	return slices.ContainsFunc(slices.Concat(p...), func(s step) bool {
		listed := slices.ContainsFunc(s.packages, func(pattern string) bool {
			parent, below := strings.CutSuffix(pattern, "...")
			return pattern == pkg || below && strings.HasPrefix(pkg+"/", parent)
		})
		return s.module == "" && listed && regexp.MustCompile(s.run).MatchString(test) && (s.skip == "" || !regexp.MustCompile(s.skip).MatchString(test))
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
	packages, tests := declared(t)
	p := daily(packages)
	for _, row := range rows {
		mutation, test := row[1], row[2]
		// No mutation runs against a real control plane, Ceph or QEMU, so ignore tests of the same name in those packages.
		in := slices.DeleteFunc(slices.Clone(tests[test]), func(pkg string) bool { return pkg != "./test/simulation" && slices.Contains(separate, pkg) })
		if len(in) == 0 {
			t.Errorf("%s: no daily package declares %s; run `make mutations` and update results.md", mutation, test)
		}
		for _, pkg := range in {
			if !p.includes(pkg, test) {
				t.Errorf("%s: `make test` does not run %s in %s, which detects this mutation", mutation, test, pkg)
			}
		}
	}
}

// TestEveryTestIsInAPlan checks that a test which `make test` omits is run by `make nightly`.
func TestEveryTestIsInAPlan(t *testing.T) {
	packages, tests := declared(t)
	p := daily(packages)
	if !p.includes("./test/e2e", "TestStories") || p.includes("./test/e2e", "TestZones") || p.includes("./config", "TestLargeFiles") {
		t.Fatal("the daily plan must include TestStories, and neither TestZones nor TestLargeFiles")
	}
	all, err := nightly("")
	if err != nil {
		t.Fatal(err)
	}
	for test, in := range tests {
		for _, pkg := range in {
			if !p.includes(pkg, test) && !all.includes(pkg, test) {
				t.Errorf("neither `make test` nor `make nightly` runs %s in %s", test, pkg)
			}
		}
	}
	for name := range strings.SplitSeq(strings.Join([]string{dailyScenarios, guides, installations, integrations, longSimulations, expensive}, "|"), "|") {
		if tests[name] == nil {
			t.Errorf("plan.go names %s, which no package declares", name)
		}
	}
}

// TestEveryScenarioRunsOnce checks that each test in test/e2e, including a future one, is in exactly one plan.
func TestEveryScenarioRunsOnce(t *testing.T) {
	packages, tests := declared(t)
	tests["TestAddedLater"] = []string{"./test/e2e"}
	plans := map[string]plan{"make test": daily(packages)}
	for _, p := range parts {
		var err error
		plans[p.name], err = nightly(p.name)
		if err != nil {
			t.Fatal(err)
		}
	}
	for test, in := range tests {
		var by []string
		for name, p := range plans {
			if p.includes("./test/e2e", test) {
				by = append(by, name)
			}
		}
		if slices.Contains(in, "./test/e2e") && len(by) != 1 {
			t.Errorf("%s is run by %q, want exactly one plan", test, by)
		}
	}
}

func TestUnknownPartListsTheParts(t *testing.T) {
	_, err := nightly("seed")
	for _, p := range parts {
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
	for _, p := range parts {
		want = append(want, p.name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("nightly.yaml runs the parts %q, want %q", got, want)
	}
}
