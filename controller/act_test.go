package controller

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/queue"
	"github.com/nodefence/nodefence/fencing"
)

// TestLaneOf checks that a node that is being tainted has the highest priority, followed by a node whose machine reads
// Off.
func TestLaneOf(t *testing.T) {
	off := []fencing.Witness{{Provider: "bmc", Streak: fencing.Streak{Count: 1}}}
	silent := time.Unix(1, 0)
	taint := []fencing.Action{{Kind: fencing.ActionTaint}}
	for name, c := range map[string]struct {
		dec  fencing.Decision
		want queue.Lane
	}{
		"no case":              {fencing.Decision{}, queue.Others},
		"only suspected":       {fencing.Decision{Case: fencing.Case{State: fencing.Suspected, NotReadySince: silent}}, queue.Others},
		"reads off":            {fencing.Decision{Case: fencing.Case{State: fencing.Suspected, Witnesses: off}}, queue.UnderWay},
		"about to be tainted":  {fencing.Decision{Case: fencing.Case{State: fencing.Tainting}, Actions: taint}, queue.Releases},
		"being tainted":        {fencing.Decision{Case: fencing.Case{State: fencing.Tainting}}, queue.Releases},
		"failover in progress": {fencing.Decision{Case: fencing.Case{State: fencing.Tainted, NotReadySince: silent, Witnesses: off}}, queue.UnderWay},
		"failover complete":    {fencing.Decision{Case: fencing.Case{State: fencing.Tainted, NotReadySince: silent, Witnesses: off, Taint: fencing.TaintRecord{EvacuatedAt: time.Unix(2, 0)}}}, queue.Others},
	} {
		if got := laneOf(c.dec); got != c.want {
			t.Errorf("%s: lane %d, want %d", name, got, c.want)
		}
	}
}
