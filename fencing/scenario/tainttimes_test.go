package scenario

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestWrongTaintTimesAreReportedUnlessTheyWereStored(t *testing.T) {
	at := time.Unix(1, 0)
	for name, c := range map[string]*fencing.Case{
		"an intent that was not cleared": {State: fencing.Suspected, Taint: fencing.TaintRecord{IntendedAt: at}},
		"a power-off under the taint":    {State: fencing.PoweringOffMachine, Taint: fencing.TaintRecord{AppliedAt: at}},
		"an intent without a proof":      {State: fencing.Tainting, Taint: fencing.TaintRecord{IntendedAt: at}},
		"a withdrawn intent":             {State: fencing.Tainting, Taint: fencing.TaintRecord{OffSince: at, IntendedAt: at, WithdrawnAt: at}},
		"a taint that was never seen":    {State: fencing.Tainted},
		"a removal without an intent":    {State: fencing.Untainting, Taint: fencing.TaintRecord{AppliedAt: at}},
		"an evacuation without a taint":  {State: fencing.Closed, Taint: fencing.TaintRecord{EvacuatedAt: at}},
		"a deletion without a proof":     {State: fencing.Distrusted, Taint: fencing.TaintRecord{EarlyDeletionAt: at}},
	} {
		w := New()
		c.NodeUID = w.node.UID
		if w.checkTaintTimes(c, c); len(w.violations) != 0 {
			t.Errorf("%s: got %q for a stored case, want no violation", name, w.violations)
		}
		if w.checkTaintTimes(&fencing.Case{}, c); len(w.violations) != 1 {
			t.Errorf("%s: got %q, want one violation", name, w.violations)
		}
	}
}
