// Package metrics defines the controller's Prometheus metrics. docs/monitoring.md describes each.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nodefence/nodefence/fencing"
)

// Metrics holds the controller's collectors.
type Metrics struct {
	cases              *caseMetrics
	Milestones         milestones
	Decisions          *prometheus.CounterVec
	Actions            *prometheus.CounterVec
	Alerts             *prometheus.CounterVec
	Refused            *prometheus.CounterVec
	readings           *prometheus.CounterVec
	readSeconds        *prometheus.HistogramVec
	powerOffs          *prometheus.CounterVec
	powerOns           *prometheus.CounterVec
	Dumps              *prometheus.CounterVec
	StoreSeconds       prometheus.Histogram
	OwnSeconds         prometheus.Histogram
	ReconcileErrors    prometheus.Counter
	MachineStoreErrors prometheus.Counter
	storm              prometheus.Gauge
	Leading            prometheus.Gauge
	reloads            *prometheus.CounterVec
	reloaded           prometheus.Gauge
	// Impaired is 1 while the leader cannot work.
	Impaired prometheus.Gauge
	// TaintDenied is 1 while the cluster denies taints.
	TaintDenied prometheus.Gauge
	// Stuck counts the workloads and attachments that are still blocked after a node's failure.
	Stuck prometheus.Gauge
	// Fragile counts the workloads that one node's loss would stop. It has no value while that is
	// unknown.
	Fragile *prometheus.GaugeVec
	Queue   *Queue
	Survey  *surveyMetrics
}

// New creates and registers the metrics.
func New(r prometheus.Registerer) (*Metrics, error) {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "nodefence_" + name, Help: help}, labels)
	}
	m := &Metrics{
		cases:      newCaseMetrics(),
		Milestones: newMilestones(),
		Decisions:  counter("decisions_total", "Entries added to case timelines, by reason.", "reason"),
		Actions:    counter("actions_total", "Actions that the controller decided to take, by action.", "action"),
		Alerts:     counter("alerts_total", "Alerts raised by the controller, by reason and severity.", "reason", "severity"),
		Refused:    counter("last_look_refusals_total", "Actions that the final safety check blocked, by action and safety rule.", "action", "rule"),
		readings:   counter("readings_total", "Machine readings, by provider and outcome. The outcome is the power state, the watchdog state (Armed, Ended, Uncovered) or the type of failure.", "provider", "outcome"),
		readSeconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "nodefence_reading_duration_seconds", Help: "Duration of machine readings, by provider and outcome.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, []string{"provider", "outcome"}),
		powerOffs: counter("power_offs_total", "Power-off commands, by provider and outcome (Accepted or the type of failure).", "provider", "outcome"),
		powerOns:  counter("power_ons_total", "Power-on commands sent after a power-off, by provider and outcome (Accepted or the type of failure).", "provider", "outcome"),
		Dumps:     counter("crash_dump_messages_total", "Crash dump messages received on --kdump-listen, by outcome (accepted or refused).", "outcome"),
		StoreSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "nodefence_case_store_duration_seconds", Help: "Time taken to write a case to the API server.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}),
		OwnSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "nodefence_taint_own_duration_seconds", Help: "Time that nodefence took to apply a taint once it was permitted, excluding time spent waiting for the API server.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5},
		}),
		ReconcileErrors:    prometheus.NewCounter(prometheus.CounterOpts{Name: "nodefence_turn_errors_total", Help: "Reconciles that failed and were queued for a retry."}),
		MachineStoreErrors: prometheus.NewCounter(prometheus.CounterOpts{Name: "nodefence_machine_store_errors_total", Help: "Failed writes of FencingMachine objects."}),
		storm:              prometheus.NewGauge(prometheus.GaugeOpts{Name: "nodefence_storm", Help: "1 while power-offs are suspended because too many nodes are, or recently were, unresponsive (a storm); otherwise 0."}),
		Leading:            prometheus.NewGauge(prometheus.GaugeOpts{Name: "nodefence_leading", Help: "1 on the leader, 0 on standby replicas."}),
		Impaired:           prometheus.NewGauge(prometheus.GaugeOpts{Name: "nodefence_impaired", Help: "1 if the leader has been unable to watch the cluster or to store a case for a minute; otherwise 0."}),
		TaintDenied:        prometheus.NewGauge(prometheus.GaugeOpts{Name: "nodefence_taint_denied", Help: "1 on the leader while the cluster denies the dry run of a taint; otherwise 0."}),
		reloads:            counter("configuration_reloads_total", "Reloads of the configuration file, by outcome (accepted or refused).", "outcome"),
		reloaded:           prometheus.NewGauge(prometheus.GaugeOpts{Name: "nodefence_configuration_last_reload_successful", Help: "0 if the last configuration change was rejected and the previous configuration is still in use; otherwise 1."}),
		Fragile:            prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "nodefence_fragile_workloads", Help: "Workloads that a single node's power loss would leave with no running pod until the node returns. Reported only by the leader, and only if impact.every is set."}, nil),
		Stuck:              prometheus.NewGauge(prometheus.GaugeOpts{Name: "nodefence_stuck_workloads", Help: "Workloads of failed nodes that are still blocked 5 minutes after they were free to start, plus VolumeAttachments that have outlived their deleted Node for that long."}),
		Queue:              NewQueue(),
		Survey:             newSurveyMetrics(),
	}
	collectors := []prometheus.Collector{m.cases, m.Milestones.taint, m.Milestones.evacuation, m.Milestones.recovery, m.Decisions, m.Actions, m.Alerts, m.Refused, m.readings, m.readSeconds,
		m.powerOffs, m.powerOns, m.Dumps, m.StoreSeconds, m.OwnSeconds, m.ReconcileErrors, m.MachineStoreErrors, m.storm, m.Leading, m.Impaired, m.TaintDenied, m.reloads, m.reloaded, m.Fragile, m.Stuck, m.Survey}
	for _, c := range append(collectors, m.Queue.collectors()...) {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	for _, outcome := range []string{"accepted", "refused"} {
		m.reloads.WithLabelValues(outcome)
	}
	m.reloaded.Set(1)
	return m, nil
}

// Count sets the function that supplies the open and unreadable cases at each scrape.
func (m *Metrics) Count(read func() (open []fencing.Case, unusable int)) { m.cases.read.Store(&read) }

// SetStorm records whether there is a storm.
func (m *Metrics) SetStorm(on bool) {
	if on {
		m.storm.Set(1)
	} else {
		m.storm.Set(0)
	}
}

// Reloaded counts a configuration reload, which failed if err is not nil.
func (m *Metrics) Reloaded(err error) {
	if err != nil {
		m.reloads.WithLabelValues("refused").Inc()
		m.reloaded.Set(0)
		return
	}
	m.reloads.WithLabelValues("accepted").Inc()
	m.reloaded.Set(1)
}

// ConfigurationInEffect records that the file is the configuration in use, as after a rejected change is reverted.
func (m *Metrics) ConfigurationInEffect() { m.reloaded.Set(1) }

// ObserveReading counts a reading. took includes the login, unlike the reading's own timestamps.
func (m *Metrics) ObserveReading(r fencing.Reading, took time.Duration) {
	outcome := r.Summary()
	if r.Failed() {
		outcome = r.Failure.Kind.String()
	}
	m.readings.WithLabelValues(r.Provider, outcome).Inc()
	m.readSeconds.WithLabelValues(r.Provider, outcome).Observe(took.Seconds())
}

// ObserveSwitch counts a power-off or power-on command.
func (m *Metrics) ObserveSwitch(action fencing.ActionKind, r fencing.PowerOffResult) {
	outcome := "Accepted"
	if r.Failure.Kind != fencing.NoFailure {
		outcome = r.Failure.Kind.String()
	}
	commands := m.powerOffs
	if action == fencing.ActionPowerOn {
		commands = m.powerOns
	}
	commands.WithLabelValues(r.Provider, outcome).Inc()
}
