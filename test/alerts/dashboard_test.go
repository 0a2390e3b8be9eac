package alerts

import (
	"encoding/json"
	"regexp"
	"testing"
)

const dashboardFile = "../../config/dashboards/nodefence.json"

// panel has the fields of a Grafana panel that the tests use.
type panel struct {
	ID      int
	Type    string
	Title   string
	Targets []struct{ Expr, LegendFormat string }
}

func dashboard(t *testing.T) (panels []panel) {
	t.Helper()
	var d struct{ Panels []panel }
	if err := json.Unmarshal([]byte(read(t, dashboardFile)), &d); err != nil {
		t.Fatal(err)
	}
	ids := map[int]bool{}
	for _, p := range d.Panels {
		if ids[p.ID] {
			t.Errorf("two panels have the ID %d", p.ID)
		}
		ids[p.ID] = true
		if p.Type != "row" {
			panels = append(panels, p)
		}
	}
	if len(panels) < 10 {
		t.Fatalf("got %d panels, want at least 10", len(panels))
	}
	return panels
}

// TestDashboardUsesExistingMetrics checks that the panels use only metrics and labels that nodefence exports.
func TestDashboardUsesExistingMetrics(t *testing.T) {
	series := labels(t)
	for _, p := range dashboard(t) {
		if len(p.Targets) == 0 {
			t.Errorf("%s has no query", p.Title)
		}
		for _, target := range p.Targets {
			for _, problem := range queryProblems(target.Expr, series) {
				t.Errorf("%s: %s", p.Title, problem)
			}
			for _, l := range regexp.MustCompile(`{{(\w+)}}`).FindAllStringSubmatch(target.LegendFormat, -1) {
				if !regexp.MustCompile(`by \([^)]*\b` + l[1] + `\b`).MatchString(target.Expr) {
					t.Errorf("%s uses the label %s in its legend, but the query drops it", p.Title, l[1])
				}
			}
		}
	}
}
