package alerts

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/test/golden"
)

// metric describes a metric that nodefence exports.
type metric struct {
	name, kind, help string
	labels           []string
}

// catalogue records metrics in the order of their registration.
type catalogue struct {
	prometheus.Registerer
	metrics []metric
}

var described = regexp.MustCompile(`fqName: "([^"]+)", help: "([^"]+)".* variableLabels: {([^}]*)}`)

// Register records the metrics that the collector describes.
func (c *catalogue) Register(from prometheus.Collector) error {
	descs := make(chan *prometheus.Desc, 100)
	from.Describe(descs)
	close(descs)
	for desc := range descs {
		m := described.FindStringSubmatch(desc.String())
		if m == nil {
			return fmt.Errorf("no name, help and labels in %s", desc)
		}
		c.metrics = append(c.metrics, metric{
			name: m[1], help: m[2], kind: kindOf(from),
			labels: strings.FieldsFunc(m[3], func(r rune) bool { return r == ',' }),
		})
	}
	return nil
}

func kindOf(c prometheus.Collector) string {
	switch c.(type) {
	case *prometheus.CounterVec:
		return "counter"
	case *prometheus.HistogramVec, prometheus.Histogram:
		return "histogram"
	case *prometheus.GaugeVec, prometheus.Gauge:
		return "gauge"
	case prometheus.Counter:
		return "counter"
	}
	return "gauge" // A custom collector. The end-to-end tests compare this with the served type.
}

// allMetrics returns all metrics that nodefence exports.
func allMetrics(t *testing.T) []metric {
	t.Helper()
	var c catalogue
	if err := metrics.RegisterBuild(&c, metrics.Build{}); err != nil {
		t.Fatal(err)
	}
	if _, err := metrics.New(&c); err != nil {
		t.Fatal(err)
	}
	if _, err := notify.NewMetrics(&c); err != nil {
		t.Fatal(err)
	}
	if err := metrics.RegisterClient(&c); err != nil {
		t.Fatal(err)
	}
	return c.metrics
}

const (
	metricsPage  = "../../docs/monitoring.md"
	metricsBegin = "<!-- Generated from the code. Regenerate with: go test ./test/alerts -run MetricsPage -update -->\n"
	metricsEnd   = "<!-- End of generated text. -->\n"
)

// TestMetricsPage compares the table of docs/monitoring.md with the metrics of the program.
func TestMetricsPage(t *testing.T) {
	var want strings.Builder
	want.WriteString("| Metric | Type | Labels | Description |\n|---|---|---|---|\n")
	for _, m := range allMetrics(t) {
		labels := "–"
		if len(m.labels) > 0 {
			labels = "`" + strings.Join(m.labels, "`, `") + "`"
		}
		fmt.Fprintf(&want, "| `%s` | %s | %s | %s |\n", m.name, m.kind, labels, m.help)
	}
	golden.Section(t, metricsPage, metricsBegin, metricsEnd, want.String())
}
