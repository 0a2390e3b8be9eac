package fencing_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

// explainEach runs a scenario, and calls see with the findings for each decision.
func explainEach(t *testing.T, text string, see func(fencing.Case, []fencing.RuleFinding)) {
	t.Helper()
	steps, err := scenario.Parse(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	w := scenario.New()
	w.Watch(func(in journal.Input, d fencing.Decision) {
		see(d.Case, fencing.Explain(in.Policy, d.Case, in.Observation))
	})
	for _, s := range steps {
		if _, err := w.Exec(s.Commands); err != nil {
			t.Fatal(err)
		}
	}
}

// TestExplainDurations checks that no decision in any scenario is explained with a negative duration.
func TestExplainDurations(t *testing.T) {
	negative := regexp.MustCompile(`(^|\s)-[\d.]+(h|m|s|ms|µs|ns)`)
	files, err := filepath.Glob(scenarios + "/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		explainEach(t, string(text), func(_ fencing.Case, findings []fencing.RuleFinding) {
			for _, f := range findings {
				if strings.Contains(f.Evidence, " -") && negative.MatchString(f.Evidence) {
					t.Fatalf("%s: %s is explained with a negative duration: %s", path, f.Rule, f.Evidence)
				}
			}
		})
	}
}

// TestExplainRules checks which rules are shown. A "!" marks a rule that blocks the taint.
func TestExplainRules(t *testing.T) {
	for _, k := range []struct {
		name, commands string
		state          fencing.CaseState
		want           string
	}{
		{"proved off", "machine loses-power\nrun 2m", fencing.Tainting, "S1 S2 S3 S4 S5 S6 S8 S10 S11 S12"},
		{"already tainted", "machine loses-power\nrun 2m", fencing.Tainted, ""},
		{"unreachable", "bmc fails=Unreachable\nkubelet stops\nrun 2m", fencing.Suspected, "!S1 !S2 S4 S5 S8 S10"},
		{"running", "kubelet stops\nrun 2m", fencing.Suspected, "!S1 S2 S3 S4 S5 S8 S10"},
		{"running in a storm", "cluster nodes=10 not-ready=7\nkubelet stops\nrun 2m", fencing.Suspected, "!S1 S2 S3 S4 S5 S6 S8 S10"},
		{"suspended", "machine suspend\nrun 2m", fencing.Suspected, "!S1 S2 S3 S4 S5 S8 S10 !S12"},
		{"confirmed off", "bmc fails=Unreachable\nmachine loses-power\nrun 2m\nask ConfirmOff\nrun 5s", fencing.Tainting, "S1 S4 S5 S8 S10 S11"},
		{"watchdog", "watchdog alone=true\nmachine loses-power\nrun 10m", fencing.Tainting, "S17 S2 S3 S4 S5 S6 S8 S10 S11 S12"},
	} {
		got := "no such decision"
		explainEach(t, k.commands+"\n----\n", func(c fencing.Case, findings []fencing.RuleFinding) {
			if c.State != k.state {
				return
			}
			var rules []string
			for _, f := range findings {
				if !f.Satisfied {
					f.Rule = "!" + f.Rule
				}
				rules = append(rules, f.Rule)
			}
			got = strings.Join(rules, " ")
		})
		if got != k.want {
			t.Errorf("%s: got %q, want %q", k.name, got, k.want)
		}
	}
}
