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
		if got := h.OtherPages("b"); len(got) != 1 || !got[0].Since.Equal(tainted) {
			t.Errorf("got %+v, want one page since %s", got, tainted)
		}
	}
}
