//go:build integration

package e2e

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// conditionalMetrics are used by alerts, but exist only while there is a problem or a notification channel. The
// scenarios check the metric for held cases themselves.
var conditionalMetrics = []string{
	"nodefence_held_cases", "nodefence_oldest_hold_timestamp_seconds", "nodefence_next_detach_timestamp_seconds",
	"nodefence_unfenceable_machines", "nodefence_held_machines", "nodefence_machine_warnings", "nodefence_notifications_failed_total",
}

// checkMetrics compares the controller's metrics with docs/monitoring.md, and checks that those that the alerts and the
// dashboard use exist.
func checkMetrics(ctx context.Context, t *testing.T, w *story.World) {
	t.Helper()
	text, err := w.Metrics(ctx)
	must(t, err)
	checkMetricsText(ctx, t, text)
}

func checkMetricsText(ctx context.Context, t *testing.T, text string) {
	t.Helper()
	check := exec.CommandContext(ctx, peers.Require(t, "promtool"), "check", "metrics")
	check.Stdin = strings.NewReader(text)
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	must(t, err)

	page := map[string][]string{} // type and labels
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\w+) \\| ([^|]*) \\|").FindAllStringSubmatch(readFile(t, "../../docs/monitoring.md"), -1) {
		page[row[1]] = append([]string{row[2]}, regexp.MustCompile(`\w+`).FindAllString(row[3], -1)...)
	}
	for name, f := range families {
		if strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") {
			continue
		}
		for _, m := range f.GetMetric() {
			if got := append([]string{strings.ToLower(f.GetType().String())}, labelsOf(m)...); !sameElements(got, page[name]) {
				t.Errorf("%s: got type and labels %v, want %v as documented", name, got, page[name])
			}
		}
	}
	used := readFile(t, "../../config/alerts/nodefence.rules") + readFile(t, "../../config/dashboards/nodefence.json")
	names := regexp.MustCompile(`\bnodefence_\w+`).FindAllString(used, -1)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		family := regexp.MustCompile(`_(bucket|count|sum)$`).ReplaceAllString(name, "")
		if families[family] == nil && !slices.Contains(conditionalMetrics, family) {
			t.Errorf("an alert or the dashboard uses %s, which the controller does not export", name)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	body, err := os.ReadFile(path)
	must(t, err)
	return string(body)
}

func labelsOf(m *dto.Metric) (names []string) {
	for _, l := range m.GetLabel() {
		names = append(names, l.GetName())
	}
	return names
}

func sameElements(a, b []string) bool {
	a, b = slices.Clone(a), slices.Clone(b)
	slices.Sort(a)
	slices.Sort(b)
	return slices.Equal(a, b)
}
