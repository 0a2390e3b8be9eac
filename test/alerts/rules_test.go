package alerts

import (
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/test/golden"
)

const (
	rulesFile    = "../../config/alerts/nodefence.rules"
	operatorFile = "../../config/alerts/prometheusrule.yaml"
	runbookURL   = "https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#"
)

// alert is an alerting rule in rulesFile.
type alert struct {
	Alert, Expr, For    string
	Labels, Annotations map[string]string
}

func read(t *testing.T, file string) string {
	t.Helper()
	body, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

func alerts(t *testing.T) (all []alert) {
	t.Helper()
	var file struct {
		Groups []struct {
			Name  string
			Rules []alert
		}
	}
	if err := yaml.UnmarshalStrict([]byte(read(t, rulesFile)), &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	if len(all) < 10 {
		t.Fatalf("got %d alerts, want at least 10", len(all))
	}
	return all
}

// TestAlerts checks that each alert uses existing metrics, has a valid severity, has texts short enough for a phone,
// and links to its section of the runbook.
func TestAlerts(t *testing.T) {
	series, runbook := labels(t), runbookSections(t)
	for _, a := range alerts(t) {
		for _, problem := range queryProblems(a.Expr, series) {
			t.Errorf("%s: %s", a.Alert, problem)
		}
		if !slices.Contains([]string{"critical", "warning", "info"}, a.Labels["severity"]) {
			t.Errorf("%s has the severity %q, want critical, warning or info", a.Alert, a.Labels["severity"])
		}
		for what, most := range map[string]int{"summary": 70, "description": 180} {
			if n := len(a.Annotations[what]); n == 0 || n > most {
				t.Errorf("%s: the %s has %d characters, want 1 to %d", a.Alert, what, n, most)
			}
		}
		if a.Annotations["runbook_url"] != runbookURL+strings.ToLower(a.Alert) {
			t.Errorf("%s links to %s, want its own runbook section", a.Alert, a.Annotations["runbook_url"])
		}
		if runbook[a.Alert] == "" {
			t.Errorf("%s has no section in %s", a.Alert, runbookPage)
		}
	}
}

const operatorHead = `# Generated from nodefence.rules. Regenerate with: go test ./test/alerts -run PrometheusRule -update
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: nodefence
  namespace: nodefence
  labels:
    app.kubernetes.io/name: nodefence
  annotations: {nodefence.io/needed-for: monitoring.coreos.com}
spec:
`

// TestPrometheusRule checks that the PrometheusRule object has the same rules as rulesFile.
func TestPrometheusRule(t *testing.T) {
	_, groups, found := strings.Cut(read(t, rulesFile), "\ngroups:\n")
	if !found {
		t.Fatalf("%s has no groups", rulesFile)
	}
	want := operatorHead + "  " + strings.ReplaceAll("groups:\n"+strings.TrimSuffix(groups, "\n"), "\n", "\n  ") + "\n"
	golden.File(t, operatorFile, want)
}
