package survey

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// A reading that spans the end of an outage is slow, and a BMC that is starting may reject logins or report Off.
func TestOutageConfirmsNoOtherProblem(t *testing.T) {
	unreachable := fencing.Readiness{Reason: fencing.ReasonUnreachable}
	for _, other := range []fencing.Readiness{
		{Reason: fencing.ReasonSetting, Warning: true}, {Reason: fencing.ReasonForbidden}, {Reason: fencing.ReasonOffWhileReady},
	} {
		var a alertState
		for i, step := range []struct {
			result    fencing.Readiness
			after     time.Duration
			confirmed bool
		}{
			{unreachable, 0, false},
			{other, time.Minute, false},
			{unreachable, unavailableFor, true}, // Alternating results must not hide both problems.
			{other, unavailableFor + time.Minute, false},
			{other, unavailableFor + 2*time.Minute, true},
		} {
			if got := !a.count(step.result, time.Unix(0, 0).Add(step.after)); got != step.confirmed {
				t.Errorf("%s, check %d: got confirmed %t, want %t", other.Reason, i+1, got, step.confirmed)
			}
		}
	}
}

// A check may find a machine or a kubelet that stopped seconds ago, before its node has a case.
func TestAnotherFailureDoesNotConfirmASignOfAStop(t *testing.T) {
	for _, sign := range []fencing.Reason{fencing.ReasonOffWhileReady, fencing.ReasonSetting} {
		var a alertState
		for i, reason := range []fencing.Reason{fencing.ReasonForbidden, sign, sign} {
			confirmed := !a.count(fencing.Readiness{Reason: reason}, time.Unix(int64(60*i), 0))
			if want := i == 2; confirmed != want {
				t.Errorf("%s, check %d: got confirmed %t, want %t", sign, i+1, confirmed, want)
			}
		}
	}
}
