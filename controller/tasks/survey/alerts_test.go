package survey

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// A reading that spans the end of an outage is slow, and a BMC that is starting may reject logins or report Off.
func TestOutageConfirmsNoOtherProblem(t *testing.T) {
	unreachable := fencing.Fenceability{Reason: fencing.ReasonUnreachable}
	for _, other := range []fencing.Fenceability{
		{Reason: fencing.ReasonSetting, Warning: true}, {Reason: fencing.ReasonForbidden}, {Reason: fencing.ReasonOffWhileReady},
	} {
		var a alertState
		for i, step := range []struct {
			result    fencing.Fenceability
			after     time.Duration
			confirmed bool
		}{
			{unreachable, 0, false},
			{other, time.Minute, false},
			{unreachable, unavailableFor, true}, // Alternating results must not hide both problems.
			{other, unavailableFor + time.Minute, false},
			{other, unavailableFor + time.Minute + transientFor, true},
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
			confirmed := !a.count(fencing.Fenceability{Reason: reason}, time.Unix(0, 0).Add(time.Duration(i)*transientFor))
			if want := i == 2; confirmed != want {
				t.Errorf("%s, check %d: got confirmed %t, want %t", sign, i+1, confirmed, want)
			}
		}
	}
}

func TestStartingBMCGetsTimeBeforeItIsReported(t *testing.T) {
	for reason, wait := range map[fencing.Reason]time.Duration{
		fencing.ReasonProviderFailed: unavailableFor, fencing.ReasonStateUnknown: unavailableFor, fencing.ReasonMalformed: unavailableFor,
		fencing.ReasonOffWhileReady: transientFor, fencing.ReasonWitnessesDisagree: transientFor,
	} {
		var a alertState
		for after := time.Duration(0); after <= wait; after += time.Minute {
			if confirmed := !a.count(fencing.Fenceability{Reason: reason}, time.Unix(0, 0).Add(after)); confirmed != (after == wait) {
				t.Errorf("%s: got confirmed %t after %s, want a confirmation after %s", reason, confirmed, after, wait)
			}
		}
	}
}

func TestWhichProblemsOfOneMachinePageAtOnce(t *testing.T) {
	for result, want := range map[fencing.Fenceability]bool{
		{Reason: fencing.ReasonWrongMachine}:               true,
		{Reason: fencing.ReasonOffWhileReady}:              true,
		{Reason: fencing.ReasonWitnessesDisagree}:          true,
		{Reason: fencing.ReasonTrustEnds, Warning: true}:   true,
		{Reason: fencing.ReasonUnaddressed}:                false,
		{Reason: fencing.ReasonUnreachable}:                false,
		{Reason: fencing.ReasonUnreachable, Warning: true}: false,
	} {
		if got := new(Survey).urgent("node-1", &surveyed{}, result, time.Unix(0, 0)); got != want {
			t.Errorf("%+v: got a page: %t, want %t", result, got, want)
		}
	}
}
