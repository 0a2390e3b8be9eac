package workloads

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// The views read the stored case, so they show a workload as down until the end of its outage is written.
func TestOnlyTheEndOfAnOutageIsWrittenImmediately(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct {
		next fencing.WorkloadOutage
		want bool
	}{
		"its pods were deleted": {fencing.WorkloadOutage{DownSince: now, ReleasedAt: now}, false},
		"it runs again":         {fencing.WorkloadOutage{DownSince: now, RunsSince: now}, true},
		"it was scaled down":    {fencing.WorkloadOutage{DownSince: now, UnwantedAt: now}, true},
	} {
		b := newOutages()
		b.begin("case", "node-1", []fencing.WorkloadOutage{{DownSince: now, Pods: fencing.NamesOf([]string{"db-0"})}}, 1)
		b.take("case", &v1alpha1.FencingCaseStatus{}, now)
		b.cases["case"].set(0, tt.next)
		if got := b.isDue("case", now.Add(time.Second)); got != tt.want {
			t.Errorf("%s: got a write due: %t, want %t", name, got, tt.want)
		}
	}
}
