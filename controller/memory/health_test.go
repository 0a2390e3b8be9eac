package memory

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestFlappingPageIsDatedByItsFailover(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, tainted := range []time.Time{{}, now.Add(-10 * time.Minute), now} {
		var h Health
		h.NodeChanged(fencing.NodeFacts{Name: "a"}, now)
		h.NotePage("a", &fencing.Case{Hold: fencing.Hold{Reason: fencing.ReasonFlapping, Since: now}, Taint: fencing.TaintRecord{AppliedAt: tainted}})
		if got := h.OtherPages("b", ""); len(got) != 1 || !got[0].Since.Equal(tainted) {
			t.Errorf("got %+v, want one page since %s", got, tainted)
		}
	}
}

func TestOnlyAStuckTaintCoversOthersAndOnlyInItsGroup(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	stuck := fencing.Hold{Reason: fencing.ReasonActionStuck, Since: now}
	tainted := fencing.TaintRecord{AppliedAt: now}
	for name, c := range map[string]struct {
		kase fencing.Case
		want int
	}{
		"a taint":                    {fencing.Case{Group: "a", State: fencing.Tainting, Hold: stuck}, 1},
		"a taint in another group":   {fencing.Case{Group: "b", State: fencing.Tainting, Hold: stuck}, 0},
		"a taint of a stateful node": {fencing.Case{Group: "a", State: fencing.Tainting, Hold: stuck, Disruption: fencing.Disruption{Volumes: fencing.Names{Total: 1}}}, 1},
		"a removal of the taint":     {fencing.Case{Group: "a", State: fencing.Untainting, Hold: stuck, Taint: tainted}, 0},
		"a deletion of the Node":     {fencing.Case{Group: "a", State: fencing.Tainted, Hold: stuck, Taint: tainted}, 0},
	} {
		var h Health
		h.NodeChanged(fencing.NodeFacts{Name: "first"}, now)
		h.NotePage("first", &c.kase)
		if got := h.OtherPages("second", "a"); len(got) != c.want {
			t.Errorf("%s: got the pages %+v, want %d", name, got, c.want)
		}
	}
}

func TestPageOfAStatelessNodeCoversOnlyStatelessNodes(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		second fencing.Disruption
		want   int
	}{
		"a Deployment":             {fencing.Disruption{Owners: []fencing.Owner{{Kind: "Deployment"}}}, 1},
		"a volume":                 {fencing.Disruption{Volumes: fencing.Names{Total: 1}}, 0},
		"a StatefulSet":            {fencing.Disruption{Owners: []fencing.Owner{{Kind: "StatefulSet"}}}, 0},
		"another group's such set": {fencing.Disruption{Owners: []fencing.Owner{{Kind: "StatefulSet.apps.kruise.io"}}}, 0},
	} {
		var h Health
		h.NodeChanged(fencing.NodeFacts{Name: "first"}, now)
		h.NodeChanged(fencing.NodeFacts{Name: "second"}, now)
		h.NotePage("first", &fencing.Case{State: fencing.Tainting, Hold: fencing.Hold{Reason: fencing.ReasonActionStuck, Since: now}})
		h.NotePage("second", &fencing.Case{Disruption: c.second})
		if got := h.OtherPages("second", ""); len(got) != c.want {
			t.Errorf("%s: got the pages %+v, want %d", name, got, c.want)
		}
	}
}
