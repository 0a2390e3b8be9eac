//go:build integration

package alerts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/test/peers"
)

func promtool(t *testing.T, args ...string) {
	t.Helper()
	tool := peers.Require(t, "promtool")
	if out, err := exec.CommandContext(t.Context(), tool, args...).CombinedOutput(); err != nil || strings.Contains(string(out), "duplicate") {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// TestRules checks the rules and runs their unit tests with promtool.
func TestRules(t *testing.T) {
	for _, file := range append(ruleTestFiles(t), rulesFile) { // Reading the files makes a change invalidate the test cache.
		read(t, file)
	}
	promtool(t, "check", "rules", rulesFile)
	promtool(t, append([]string{"test", "rules"}, ruleTestFiles(t)...)...)
}

// fleet is one hour of metrics from 15 machines in two zones, of which 3 are not fenceable and 3 are paused. One node was fenced 30
// minutes ago, and one case is held.
var fleet = map[string]string{
	`nodefence_leading{pod="a"}`:                                                                   "1x60",
	`nodefence_leading{pod="b"}`:                                                                   "0x60",
	`nodefence_storm{pod="a"}`:                                                                     "0x60",
	`nodefence_cases{state="Suspected",pod="a"}`:                                                   "1x60",
	`nodefence_cases{state="Tainted",pod="a"}`:                                                     "0x29 1x30",
	`nodefence_held_cases{reason="Unreachable",severity="Warning",pod="a"}`:                        "1x60",
	`nodefence_oldest_hold_timestamp_seconds{reason="Unreachable",severity="Warning",pod="a"}`:     "1800x60",
	`nodefence_fenceable_machines{group="workers",domain="zone-1",pod="a"}`:                        "6x60",
	`nodefence_fenceable_machines{group="workers",domain="zone-2",pod="a"}`:                        "3x60",
	`nodefence_unfenceable_machines{group="workers",domain="zone-2",reason="Unreachable",pod="a"}`: "3x60",
	`nodefence_held_machines{group="workers",domain="zone-1",reason="Paused",pod="a"}`:             "3x60",
	`nodefence_readings_total{provider="bmcs",outcome="Unreachable",pod="a"}`:                      "0+6x60",
	`nodefence_reading_duration_seconds_bucket{provider="bmcs",outcome="On",le="0.5",pod="a"}`:     "0+5x60",
	`nodefence_reading_duration_seconds_bucket{provider="bmcs",outcome="On",le="1",pod="a"}`:       "0+10x60",
	`nodefence_reading_duration_seconds_bucket{provider="bmcs",outcome="On",le="+Inf",pod="a"}`:    "0+10x60",
	`nodefence_failure_to_taint_seconds_count{pod="a"}`:                                            "0x29 1x30",
	`nodefence_failure_to_taint_seconds_bucket{le="45",pod="a"}`:                                   "0x60",
	`nodefence_failure_to_taint_seconds_bucket{le="60",pod="a"}`:                                   "0x29 1x30",
	`nodefence_failure_to_taint_seconds_bucket{le="+Inf",pod="a"}`:                                 "0x29 1x30",
	`nodefence_failure_to_evacuation_seconds_bucket{le="60",pod="a"}`:                              "0x60",
	`nodefence_failure_to_evacuation_seconds_bucket{le="75",pod="a"}`:                              "0x29 1x30",
	`nodefence_failure_to_evacuation_seconds_bucket{le="+Inf",pod="a"}`:                            "0x29 1x30",
	`nodefence_failure_to_recovery_seconds_bucket{le="300",pod="a"}`:                               "0x60",
	`nodefence_failure_to_recovery_seconds_bucket{le="600",pod="a"}`:                               "0x50 1x9",
	`nodefence_failure_to_recovery_seconds_bucket{le="+Inf",pod="a"}`:                              "0x50 1x9",
}

// panelValues has, for some panels, the expected sum of the first query's results on fleet.
var panelValues = map[string]float64{
	"Leader elected": 1, "Storm": 0, "Open cases": 2, "Held cases": 1, "Longest hold": 1800, "Fenceable nodes": 0.6,
	"Fenceable nodes by failure domain": 1.17, "Reading latency": 0.5, "Time to taint": 52.5, "Time to evacuation": 67.5, "Time to recovery": 450,
}

// TestDashboardShowsTheFleet evaluates each query with promtool. Every query must have a result, and the expected
// value if one is listed.
func TestDashboardShowsTheFleet(t *testing.T) {
	type sample struct {
		Labels string  `json:"labels"`
		Value  float64 `json:"value"`
	}
	type expect struct {
		Expr     string   `json:"expr"`
		EvalTime string   `json:"eval_time"`
		Samples  []sample `json:"exp_samples"`
	}
	var input []map[string]string
	series := labels(t)
	for s, values := range fleet {
		checkSample(t, "the fleet", s, series)
		input = append(input, map[string]string{"series": s, "values": values})
	}
	var all []expect
	found := 0
	grafana := strings.NewReplacer("$__rate_interval", "5m", "$__range", "1h", "$group", ".*")
	for _, p := range dashboard(t) {
		for i, target := range p.Targets {
			expr := grafana.Replace(target.Expr)
			// The comparison filters out NaN, which does not count as a result.
			all = append(all, expect{fmt.Sprintf("count((%s) > -1) > bool 0", expr), "1h", []sample{{"{}", 1}}})
			if want, known := panelValues[p.Title]; known && i == 0 {
				all = append(all, expect{fmt.Sprintf("round(sum(%s), 0.01)", expr), "1h", []sample{{"{}", want}}})
				found++
			}
		}
	}
	if found != len(panelValues) {
		t.Errorf("found %d of the %d expected panels: %v", found, len(panelValues), panelValues)
	}
	body, err := yaml.Marshal(map[string]any{"tests": []any{map[string]any{"interval": "1m", "input_series": input, "promql_expr_test": all}}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "dashboard.yaml")
	if err := os.WriteFile(file, body, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "test", "rules", file)
}
