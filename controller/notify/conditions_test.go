package notify

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// An alert whose start moved when it ended would fire again, as one that Alertmanager has missed.
func TestHoldKeepsItsStartAfterALeaderWithASlowClock(t *testing.T) {
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	kase := fencing.Case{
		State:    fencing.Suspected,
		Hold:     fencing.Hold{Reason: fencing.ReasonSplitBrain, Since: began.Add(-10 * time.Minute)},
		Timeline: []fencing.Entry{{At: began, Severity: fencing.Critical, Reason: fencing.ReasonSplitBrain, Message: fencing.HeldPrefix}},
	}
	for _, hold := range []fencing.Hold{kase.Hold, {}} {
		kase.Hold = hold
		if got := caseConditions(kase, began.Add(time.Minute)); len(got) != 1 || !got[0].since.Equal(began) {
			t.Errorf("held for %q: got %+v, want one alert since %s", hold.Reason, got, began)
		}
	}
}
