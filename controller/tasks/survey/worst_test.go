package survey

import (
	"testing"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
)

func TestObstacleOutranksOnlyAWarningOfAnotherPath(t *testing.T) {
	a := fleet.Assignment{Paths: []fleet.ManagementPath{{Source: fencing.Source{Provider: "first"}}, {Source: fencing.Source{Provider: "second"}}}}
	for _, reason := range []fencing.Reason{fencing.ReasonBusy, fencing.ReasonHostUnreachable} {
		obstructed := finding{result: fencing.Fenceability{Reason: reason, Obstructed: true}}
		for _, other := range []finding{
			{},
			{result: fencing.Fenceability{Reason: fencing.ReasonTrustEnds, Warning: true}},
			{result: fencing.Fenceability{Reason: fencing.ReasonForbidden}},
			{result: fencing.Fenceability{Reason: fencing.ReasonUnreachable}, unread: true}, // The obstructed path is no fallback.
		} {
			want := other.result
			if want.Fenceable() {
				want = obstructed.result
			}
			for _, paths := range []map[string]finding{{"first": obstructed, "second": other}, {"first": other, "second": obstructed}} {
				if got := (findings{byProvider: paths}).worst(a); got != want {
					t.Errorf("%+v: got %+v, want %+v", paths, got, want)
				}
			}
		}
	}
}

func TestResponseOutranksNoResponse(t *testing.T) {
	timeout := fencing.Fenceability{Reason: fencing.ReasonUnreachable}
	for _, reason := range []fencing.Reason{fencing.ReasonProviderFailed, fencing.ReasonBusy, fencing.ReasonStateUnknown, fencing.ReasonRefused} {
		response := fencing.Fenceability{Reason: reason}
		for _, results := range [][]fencing.Fenceability{{timeout, response}, {response, timeout}, {timeout, timeout, response}, {timeout, response, timeout}} {
			if got := worstOf(results...); got != response {
				t.Errorf("%+v: got %+v, want %s", results, got, reason)
			}
		}
	}
}
