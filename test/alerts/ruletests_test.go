package alerts

import (
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// ruleTests is the content of a file for `promtool test rules`.
type ruleTests struct {
	Tests []struct {
		Name        string
		InputSeries []struct{ Series string } `json:"input_series"`
		Alerts      []struct {
			Alertname string
			Expected  []struct {
				Labels map[string]string `json:"exp_labels"`
			} `json:"exp_alerts"`
		} `json:"alert_rule_test"`
	}
}

func ruleTestFiles(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no rule tests: %v", err)
	}
	return files
}

// TestEachAlertHasARuleTest checks that the rule tests cover each alert both firing and not firing, and use only series
// that nodefence can export.
func TestEachAlertHasARuleTest(t *testing.T) {
	fires, quiet, series := map[string]bool{}, map[string]bool{}, labels(t)
	for _, file := range ruleTestFiles(t) {
		var s ruleTests
		if err := yaml.Unmarshal([]byte(read(t, file)), &s); err != nil {
			t.Fatal(err)
		}
		for _, ruleTest := range s.Tests {
			for _, in := range ruleTest.InputSeries {
				checkSample(t, ruleTest.Name, in.Series, series)
			}
			for _, a := range ruleTest.Alerts {
				quiet[a.Alertname] = quiet[a.Alertname] || len(a.Expected) == 0
				for _, e := range a.Expected {
					fires[a.Alertname+" "+e.Labels["severity"]] = true
				}
			}
		}
	}
	for _, a := range alerts(t) {
		if !fires[a.Alert+" "+a.Labels["severity"]] || !quiet[a.Alert] {
			t.Errorf("%s (%s): tested firing: %v, tested not firing: %v; want both", a.Alert, a.Labels["severity"], fires[a.Alert+" "+a.Labels["severity"]], quiet[a.Alert])
		}
	}
}

// checkSample checks that a series has exactly the labels that nodefence exports, apart from pod, which Prometheus
// adds.
func checkSample(t *testing.T, where, sample string, series map[string][]string) {
	t.Helper()
	for _, problem := range queryProblems(strings.Replace(sample, `pod="`, `="`, 1), series) {
		t.Errorf("%s: %s: %s", where, sample, problem)
	}
	name, has, _ := strings.Cut(sample, "{")
	for _, label := range series[name] {
		if !strings.Contains("{,"+has, ","+label+`="`) {
			t.Errorf("%s: %s lacks the label %s", where, sample, label)
		}
	}
}
