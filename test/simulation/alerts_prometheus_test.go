//go:build integration

package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// A site that pages through the shipped rules must be alerted that no failover can work.
// TestRoutineOperationsFireNoPrometheusRule covers the other side.
func TestPrometheusRuleReportsDeniedTaints(t *testing.T) {
	t.Parallel()
	scraped := newScraper(t)
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		w.everySecond = func() { scraped.scrape(w, w.processes) }
		w.failNodeWrites(errTaintsDenied)
		w.startSettled()
		w.awaitProblem(fencing.ReasonTaintDenied, "taints are protected")
		w.run(30 * time.Minute)
	})
	if got := scraped.pages(t); !strings.Contains(got, `alertname="NodefenceTaintDenied`) {
		t.Errorf("got %q after 30 minutes of TaintDenied, want a firing rule", got)
	}
}
