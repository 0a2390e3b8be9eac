// Package alerts holds what people watch nodefence with against the program: the table of
// metrics in docs/metrics.md, the alerts in config/alerts, the dashboard in
// config/dashboards, and docs/runbook.md, which says what to do about each alert.
//
// Rules and queries are evaluated by Prometheus' own promtool, on the series in testdata.
//
// What must not live here: code. It has tests alone.
package alerts
