package metrics

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/nodefence/nodefence/fencing"
)

// TestCaseMetrics checks the counts of cases and holds, the time of the oldest of each, and the time of the next
// volume detach from a machine that is not proved off.
func TestCaseMetrics(t *testing.T) {
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	cases := []fencing.Case{
		{State: fencing.Suspected, OpenedAt: at(100), Hold: fencing.Hold{Reason: fencing.ReasonUnreachable, Since: at(160)}, Detach: fencing.Detach{At: at(900)}},
		{State: fencing.Suspected, OpenedAt: at(90), Hold: fencing.Hold{Reason: fencing.ReasonUnreachable, Since: at(170), Shared: true}, Detach: fencing.Detach{At: at(800)}},
		{State: fencing.Suspected, OpenedAt: at(95), Verdict: fencing.Verdict{Kind: fencing.VerdictOff}, Detach: fencing.Detach{At: at(700)}},
		{State: fencing.Distrusted, OpenedAt: at(50), Hold: fencing.Hold{Reason: fencing.ReasonContradiction, Since: at(60)}},
	}
	m := newCaseMetrics()
	if n := testutil.CollectAndCount(m, "nodefence_cases", "nodefence_unusable_cases"); n != int(fencing.Closed) {
		t.Errorf("got %d series before the controller started, want %d", n, int(fencing.Closed))
	}
	read := func() ([]fencing.Case, int) { return cases, 1 }
	m.read.Store(&read)
	want := `
nodefence_cases{state="Distrusted"} 1
nodefence_cases{state="PoweringOff"} 0
nodefence_cases{state="Recovering"} 0
nodefence_cases{state="Suspected"} 3
nodefence_cases{state="Tainted"} 0
nodefence_cases{state="Tainting"} 0
nodefence_cases{state="Untainting"} 0
nodefence_held_cases{reason="Contradiction",severity="Critical"} 1
nodefence_held_cases{reason="Unreachable",severity="Warning"} 2
nodefence_next_detach_timestamp_seconds 800
nodefence_oldest_case_timestamp_seconds{state="Distrusted"} 50
nodefence_oldest_case_timestamp_seconds{state="Suspected"} 90
nodefence_oldest_hold_timestamp_seconds{reason="Contradiction",severity="Critical"} 60
nodefence_oldest_hold_timestamp_seconds{reason="Unreachable",severity="Warning"} 160
nodefence_unusable_cases 1
`
	wantSeries(t, m, want)
}

// TestSurveyMetrics checks that machines are counted by group and failure domain, and that the number of series stays
// bounded if every node is in its own domain.
func TestSurveyMetrics(t *testing.T) {
	m := newSurveyMetrics()
	bad := fencing.Fenceability{Reason: fencing.ReasonUnreachable}
	soon := fencing.Fenceability{Reason: fencing.ReasonTrustEnds, Warning: true}
	m.Set("node-1", "workers", "a", fencing.Fenceability{})
	m.Set("node-2", "workers", "a", soon)
	m.Set("node-3", "workers", "b", fencing.Fenceability{})
	m.Set("node-3", "workers", "b", bad)
	m.Set("node-4", "workers", "b", bad)
	m.Forget("node-4")
	wantSeries(t, m, `
nodefence_fenceable_machines{domain="a",group="workers"} 2
nodefence_fenceable_machines{domain="b",group="workers"} 0
nodefence_machine_warnings{domain="a",group="workers",reason="CertificateExpires"} 1
nodefence_unfenceable_machines{domain="b",group="workers",reason="Unreachable"} 1
`)
	// A held node keeps its warning, counts without a result, and never hides an unfenceable machine.
	m.SetHolds(map[string]HeldNode{
		"node-2": {"workers", "a", fencing.ReasonCordoned}, "node-3": {"workers", "b", fencing.ReasonCordoned}, "node-4": {"workers", "c", fencing.ReasonPaused},
	})
	wantSeries(t, m, `
nodefence_fenceable_machines{domain="a",group="workers"} 1
nodefence_fenceable_machines{domain="b",group="workers"} 0
nodefence_fenceable_machines{domain="c",group="workers"} 0
nodefence_held_machines{domain="a",group="workers",reason="Cordoned"} 1
nodefence_held_machines{domain="c",group="workers",reason="Paused"} 1
nodefence_machine_warnings{domain="a",group="workers",reason="CertificateExpires"} 1
nodefence_unfenceable_machines{domain="b",group="workers",reason="Unreachable"} 1
`)
	m.SetHolds(nil)
	for i := range 5000 {
		m.Set(fmt.Sprint("node-", i), "workers", fmt.Sprintf("host-%04d", i), fencing.Fenceability{})
	}
	if n := testutil.CollectAndCount(m); n != maxDomains+1 {
		t.Errorf("got %d series for 5,000 domains, want %d", n, maxDomains+1)
	}
	m.SetHolds(map[string]HeldNode{"node-1": {"workers", "a", fencing.ReasonPaused}})
	m.Reset()
	if n := testutil.CollectAndCount(m); n != 0 {
		t.Errorf("got %d series after Reset, want 0", n)
	}
}

// wantSeries compares all series of a collector of gauges.
func wantSeries(t *testing.T, c prometheus.Collector, want string) {
	t.Helper()
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(c)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, f := range families {
		for _, m := range f.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
			}
			name := f.GetName()
			if len(labels) > 0 {
				name += "{" + strings.Join(labels, ",") + "}"
			}
			fmt.Fprintf(&got, "%s %v\n", name, m.GetGauge().GetValue())
		}
	}
	if strings.TrimSpace(got.String()) != strings.TrimSpace(want) {
		t.Errorf("the series are\n%s\nwant%s", got.String(), want)
	}
}
