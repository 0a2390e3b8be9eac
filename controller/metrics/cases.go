package metrics

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nodefence/nodefence/fencing"
)

// caseMetrics describes the open cases at the time of a scrape. There is no node label, because
// there may be thousands of nodes.
type caseMetrics struct {
	// read is nil until Metrics.Count is called.
	read                                          atomic.Pointer[func() (open []fencing.Case, unusable int)]
	open, oldest, held, oldestHold, detach, block *prometheus.Desc
}

func newCaseMetrics() *caseMetrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("nodefence_"+name, help, labels, nil)
	}
	return &caseMetrics{
		open:       desc("cases", "Open cases, by state.", "state"),
		oldest:     desc("oldest_case_timestamp_seconds", "Time at which the oldest open case was opened, by state. Absent for states with no open case.", "state"),
		held:       desc("held_cases", "Open cases that are held (blocked), by reason and severity.", "reason", "severity"),
		oldestHold: desc("oldest_hold_timestamp_seconds", "Time at which the oldest current hold began, by reason and severity. Absent if no case is held.", "reason", "severity"),
		detach:     desc("next_detach_timestamp_seconds", "Time at which Kubernetes will next force-detach a volume from a machine that is not proved off. Absent if no detach is expected."),
		block:      desc("unusable_cases", "FencingCases that nodefence cannot read. It does not act on their nodes until these cases are deleted."),
	}
}

// Describe implements prometheus.Collector.
func (m *caseMetrics) Describe(descs chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.open, m.oldest, m.held, m.oldestHold, m.detach, m.block} {
		descs <- d
	}
}

type holdLabels struct{ reason, severity string }

// Collect implements prometheus.Collector.
func (m *caseMetrics) Collect(metrics chan<- prometheus.Metric) {
	var cases []fencing.Case
	unusable := 0
	if read := m.read.Load(); read != nil {
		cases, unusable = (*read)()
	}
	byState := map[string]tally{}
	byHold := map[holdLabels]tally{}
	for s := fencing.Suspected; s < fencing.Closed; s++ {
		byState[s.String()] = tally{}
	}
	detach := time.Time{}
	for _, c := range cases {
		byState[c.State.String()] = byState[c.State.String()].with(c.OpenedAt)
		if c.Held() {
			own := c.Hold
			own.Shared = false // Metrics show each hold's own severity, even in an outage.
			l := holdLabels{string(c.Hold.Reason), own.Alert(time.Time{}).Severity.String()}
			byHold[l] = byHold[l].with(c.Hold.Since)
		}
		if at := c.Detach.At; !at.IsZero() && c.Verdict.Kind != fencing.VerdictOff && (detach.IsZero() || at.Before(detach)) {
			detach = at
		}
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		metrics <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	since := func(d *prometheus.Desc, at time.Time, labels ...string) {
		if !at.IsZero() {
			gauge(d, float64(at.UnixMilli())/1000, labels...)
		}
	}
	for state, t := range byState {
		gauge(m.open, t.count, state)
		since(m.oldest, t.oldest, state)
	}
	for l, t := range byHold {
		gauge(m.held, t.count, l.reason, l.severity)
		since(m.oldestHold, t.oldest, l.reason, l.severity)
	}
	since(m.detach, detach)
	gauge(m.block, float64(unusable))
}

// tally counts cases and keeps the oldest start time.
type tally struct {
	count  float64
	oldest time.Time
}

func (t tally) with(since time.Time) tally {
	t.count++
	if t.oldest.IsZero() || since.Before(t.oldest) {
		t.oldest = since
	}
	return t
}

// milestones measures the time from a node's last heartbeat to each stage of its failover.
type milestones struct{ taint, evacuation, recovery prometheus.Histogram }

func newMilestones() milestones {
	histogram := func(name, help string, buckets ...float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: "nodefence_failure_to_" + name + "_seconds", Help: help, Buckets: buckets})
	}
	const minute, hour = 60, 3600
	soon := []float64{10, 20, 30, 45, minute, 75, 90, 2 * minute, 3 * minute, 5 * minute, 10 * minute, 30 * minute, hour}
	return milestones{
		taint:      histogram("taint", "Time from a node's last heartbeat (Lease renewal) until it was tainted.", soon...),
		evacuation: histogram("evacuation", "Time from a tainted node's last heartbeat until its pods and volumes had left it and could be used elsewhere.", soon...),
		recovery:   histogram("recovery", "Time from a tainted node's last heartbeat until the node was back and the taint was removed.", minute, 2*minute, 5*minute, 10*minute, 30*minute, hour, 3*hour, 12*hour, 24*hour, 7*24*hour),
	}
}

// Observe records the milestone that a timeline entry marks. It skips an adopted taint, whose
// failure time is unknown.
func (m milestones) Observe(kase fencing.Case, e fencing.Entry) {
	if kase.Taint.IntendedAt.IsZero() || kase.LeaseRenewedAt.IsZero() {
		return
	}
	took := e.At.Sub(kase.LeaseRenewedAt).Seconds()
	switch e.Reason {
	case fencing.ReasonTaintApplied:
		m.taint.Observe(took)
	case fencing.ReasonEvacuated:
		m.evacuation.Observe(took)
	case fencing.ReasonClosedRecovered:
		m.recovery.Observe(took)
	default:
	}
}
