package alerts

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// labels returns the label names of every series that a query may use.
func labels(t *testing.T) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	for _, m := range allMetrics(t) {
		all[m.name] = m.labels
		if m.kind == "histogram" {
			all[m.name+"_sum"], all[m.name+"_count"] = m.labels, m.labels
			all[m.name+"_bucket"] = append(slices.Clone(m.labels), "le")
		}
	}
	return all
}

var (
	selector = regexp.MustCompile(`\b((?:nodefence|workqueue|rest_client|process|go)_\w+)(?:{([^}]*)})?`)
	matcher  = regexp.MustCompile(`(\w+)\s*(?:=~|!~|!=|=)\s*"([^"]*)"`)
	grouping = regexp.MustCompile(`\b(?:by|on|ignoring|without)\s*\(([^)]*)\)`)
)

// queryProblems reports the metrics, labels and label values in a query that nodefence does not export.
func queryProblems(query string, series map[string][]string) (problems []string) {
	add := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	var all []string
	selectors := selector.FindAllStringSubmatch(query, -1)
	if len(selectors) == 0 {
		add("there is no metric in it")
	}
	for _, s := range selectors {
		has, ok := series[s[1]]
		if !ok {
			add("there is no metric %s", s[1])
		}
		all = append(all, has...)
		for _, m := range matcher.FindAllStringSubmatch(s[2], -1) {
			if !slices.Contains(has, m[1]) {
				add("%s has the labels %v, and not %s", s[1], has, m[1])
			}
			may := values(s[1], m[1])
			for _, v := range strings.Split(m[2], "|") {
				if may != nil && !slices.Contains(may, v) {
					add("the label %s is never %q", m[1], v)
				}
			}
		}
	}
	for _, g := range grouping.FindAllStringSubmatch(query, -1) {
		for _, label := range strings.Split(g[1], ",") {
			if label != "" && !slices.Contains(all, strings.TrimSpace(label)) {
				add("it groups by %s, which none of its metrics has", label)
			}
		}
	}
	return problems
}

// values returns the possible values of a label, or nil if they are not enumerated.
func values(metric, label string) (all []string) {
	switch {
	case label == "reason":
		for _, r := range fencing.Reasons() {
			all = append(all, string(r))
		}
	case label == "severity":
		for s := fencing.Info; s <= fencing.Critical; s++ {
			all = append(all, s.String())
		}
	case label == "state":
		for s := fencing.Suspected; s < fencing.Closed; s++ {
			all = append(all, s.String())
		}
	case label == "outcome" && strings.HasPrefix(metric, "nodefence_reading"):
		for s := fencing.Unknown; s <= fencing.Suspended; s++ {
			all = append(all, s.String())
		}
		for _, w := range []fencing.Watchdog{{Uncovered: "why"}, {Bound: 1}, {EndedBy: time.Now()}} {
			all = append(all, fencing.Reading{Watchdog: w}.Summary())
		}
		for k := fencing.Unreachable; k <= fencing.Failed; k++ {
			all = append(all, k.String())
		}
	}
	return all
}

// TestQueriesAreChecked checks that queryProblems detects each kind of mistake.
func TestQueriesAreChecked(t *testing.T) {
	series := labels(t)
	for query, want := range map[string]string{
		`max by (reason) (nodefence_held_cases{severity="Critical"}) > 0`:                  "",
		`histogram_quantile(0.9, sum by (le) (nodefence_failure_to_taint_seconds_bucket))`: "",
		`nodefence_hold_cases`:                        "no metric nodefence_hold_cases",
		`nodefence_held_cases{node="a"}`:              "and not node",
		`nodefence_held_cases{severity="Fatal"}`:      `never "Fatal"`,
		`nodefence_held_cases{reason=~"Storm|Strom"}`: `never "Strom"`,
		`nodefence_readings_total{outcome!~"On|No"}`:  `never "No"`,
		`sum by (node) (nodefence_held_cases)`:        "groups by node",
		`sum by (le) (nodefence_held_cases)`:          "groups by le",
		`nodefence_storm_bucket`:                      "no metric nodefence_storm_bucket",
		`vector(1)`:                                   "no metric in it",
	} {
		got := strings.Join(queryProblems(query, series), "; ")
		if got != "" && want == "" || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}
