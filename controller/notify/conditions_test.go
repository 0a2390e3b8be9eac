package notify

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// An alert whose start moved when it ended would fire again, as one that Alertmanager has missed.
func TestHoldKeepsItsStartAfterALeaderWithASlowClock(t *testing.T) {
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	kase := fencing.Case{
		State:    fencing.Suspected,
		Hold:     fencing.Hold{Reason: fencing.ReasonSplitBrain, Since: began.Add(-10 * time.Minute)},
		Timeline: []fencing.Entry{{At: began, Severity: fencing.Critical, Reason: fencing.ReasonSplitBrain, StartsHold: true}},
	}
	for _, hold := range []fencing.Hold{kase.Hold, {}} {
		kase.Hold = hold
		if got := caseConditions(kase, began.Add(time.Minute)); len(got) != 1 || !got[0].since.Equal(began) {
			t.Errorf("held for %q: got %+v, want one alert since %s", hold.Reason, got, began)
		}
	}
}

// The timeline does not record that a hold has returned, and dates its end by the hold that interrupted it.
func TestReturnedHoldIsResolvedWhileItsCaseStaysOpen(t *testing.T) {
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	held := func(r fencing.Reason) fencing.Entry {
		return fencing.Entry{At: began, Severity: fencing.Warning, Reason: r, StartsHold: true}
	}
	for _, next := range []fencing.Reason{"", fencing.ReasonOwnNode, fencing.ReasonStorm} {
		for _, lasts := range []time.Duration{time.Minute, 2 * endedFor} {
			kase := fencing.Case{
				State: fencing.Suspected, Hold: fencing.Hold{Reason: fencing.ReasonPoweredOn, Since: began},
				Timeline: []fencing.Entry{held(fencing.ReasonPoweredOn), held(fencing.ReasonOwnNode)},
			}
			b := newConditions()
			b.take(message.Notice{Kind: message.Held, Case: kase}, began)
			kase.Hold.Reason = next
			b.take(message.Notice{Kind: message.Step, Case: kase}, began.Add(lasts))
			resolved := func(c condition) bool { return c.notice.Entry.Reason == fencing.ReasonPoweredOn && !c.until.IsZero() }
			if !slices.ContainsFunc(b.all(), resolved) {
				t.Errorf("held for %q after %s: got no resolution of the earlier hold, want one", next, lasts)
			}
		}
	}
}
