package workloads

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestWithTwice(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	gone := fencing.WorkloadOutage{ReleasedAt: now, RunsSince: now}
	warned := fencing.WorkloadOutage{ReleasedAt: now, RunsSince: now, TwiceSince: now}
	tookVolume := fencing.WorkloadOutage{Claims: 1, RunsSince: now, RunsOn: fencing.NamesOf([]string{"node-2"})}
	off := fencing.Case{ProvedOffAt: now}
	proving := fencing.Case{Verdict: fencing.Verdict{Reason: fencing.ReasonOffNotProved}}
	distrusted := fencing.Case{State: fencing.Distrusted, Node: "node-1", Taint: fencing.TaintRecord{AppliedAt: now}}
	doubted := fencing.Case{Hold: fencing.Hold{Reason: fencing.ReasonWordDoubted}, Taint: fencing.TaintRecord{AppliedAt: now}}
	for name, tt := range map[string]struct {
		w                           fencing.WorkloadOutage
		kase                        fencing.Case
		unresponsive, removed, want bool
	}{
		"removed without proof":         {gone, fencing.Case{}, true, true, true},
		"removed after the proof":       {gone, off, true, true, false},
		"removed by a live kubelet":     {gone, fencing.Case{}, false, true, false},
		"the node fails afterwards":     {gone, fencing.Case{}, true, false, false},
		"removed during the proof":      {gone, proving, true, true, false},
		"off, but not proved yet":       {warned, proving, true, false, true},
		"split brain":                   {gone, fencing.Case{Hold: fencing.Hold{Reason: fencing.ReasonSplitBrain}}, false, false, true},
		"still unproved":                {warned, fencing.Case{}, true, false, true},
		"proved later":                  {warned, off, true, false, false},
		"the node is back":              {warned, fencing.Case{}, false, false, false},
		"the proof was wrong":           {gone, distrusted, false, false, true},
		"a critical hold":               {gone, doubted, true, false, true},
		"its pod is still there":        {fencing.WorkloadOutage{Claims: 1}, distrusted, true, false, false},
		"a replacement took its volume": {tookVolume, distrusted, true, false, true},
	} {
		if got := withTwice(tt.w, tt.kase, tt.unresponsive, tt.removed, now).MayRunTwice(); got != tt.want {
			t.Errorf("%s: MayRunTwice() = %t, want %t", name, got, tt.want)
		}
	}
}
